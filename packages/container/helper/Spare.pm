# A child that is forked before it is needed. After a fork both processes pay for each page that they touch,
# in a virtual machine many times more: milliseconds that no start has to wait for where a child waits for it.
package Spare;
use strict;
use warnings;
use POSIX ();
use System;
use parent 'Exporter';

our @EXPORT = qw(end_spare forget_spare make_spare take_spare);

use constant MESSAGE_MAX => 65536;   # what an empty pipe takes without anybody who reads

my $spare;
my $is_possible;

# Forks one, unless there is one. In it $warm_up is called with its handles, and, when it is taken, $become with
# them and with what take_spare was given; that never returns.
sub make_spare {
  my ($stdin, $warm_up, $become) = @_;
  # Asked here, of a number that no descriptor has: a child that finds out by itself may be taken before its end.
  $is_possible //= syscall($SYS->{close_range}, 0xffffffff, 0xffffffff, 0) == 0;
  return if $spare || !$is_possible;
  pipe(my $stdout, my $stdout_child) && pipe(my $stderr, my $stderr_child)
    && pipe(my $report, my $report_child) && pipe(my $wait, my $tell) or return;
  my $pid = fork // return;
  if ($pid == 0) {
    # PR_SET_PDEATHSIG: it ends with the helper.
    syscall $SYS->{prctl}, 1, 9, 0, 0, 0;
    # It must not keep open what the helper closes: sockets, and the other ends of pipes.
    close_others($stdin, $stdout_child, $stderr_child, $report_child, $wait) or POSIX::_exit(1);
    my %handle = (stdin => $stdin, stdout => $stdout_child, stderr => $stderr_child, report => $report_child);
    $warm_up->(\%handle);
    my $message = '';
    # Not up to the pipe's end: other children may have that open for a while.
    until (length $message >= 4 && length $message >= 4 + unpack 'N', $message) {
      sysread $wait, $message, MESSAGE_MAX, length $message or POSIX::_exit(0);
    }
    $become->(\%handle, unpack '(N/a)*', substr $message, 4);
  }
  $spare = { pid => $pid, stdout => $stdout, stderr => $stderr, report => $report, tell => $tell };
}

# Has it become a process in the cgroup of $procs; gives its pid and the other ends of its stdout, stderr and
# report. undef where there is none to have.
sub take_spare {
  my ($procs, @message) = @_;
  my $message = pack 'N/a', pack '(N/a)*', @message;
  return undef if !$spare || length $message > MESSAGE_MAX;
  # Here, so that a signal to the whole cgroup reaches it from now on.
  return undef unless spew($procs, $spare->{pid});
  # It may have been killed just now: reap tells.
  defined syswrite $spare->{tell}, $message or return undef;
  my $taken = $spare;
  undef $spare;
  close delete $taken->{tell};
  return $taken;
}

# True when it was the spare child that ended: its pid may be anybody's from now on. Where it ended by itself, the
# next one would, too.
sub forget_spare {
  my ($pid, $status) = @_;
  return 0 unless $spare && $spare->{pid} == $pid;
  undef $spare;
  $is_possible = 0 if POSIX::WIFEXITED($status);
  return 1;
}

sub end_spare {
  kill 9, $spare->{pid} if $spare;
}

1;
