# A spare child, forked ahead of need. After a fork, both processes pay for each page that they touch, and much more
# in a virtual machine. A spare child takes these milliseconds out of each start.
package Spare;
use strict;
use warnings;
use POSIX ();
use System;
use parent 'Exporter';

our @EXPORT = qw(end_spare forget_spare make_spare take_spare);

use constant MESSAGE_MAX => 65536;   # the capacity of an empty pipe

my $spare;
my $is_possible;

# Forks a spare child unless one exists. The child calls $warm_up with its handles. Once taken, it calls $become,
# which never returns, with the handles and the arguments of take_spare.
sub make_spare {
  my ($stdin, $warm_up, $become) = @_;
  # Probe close_range here, on an unused number. A child that found it missing might be taken before it exits.
  $is_possible //= syscall($SYS->{close_range}, 0xffffffff, 0xffffffff, 0) == 0;
  return if $spare || !$is_possible;
  pipe(my $stdout, my $stdout_child) && pipe(my $stderr, my $stderr_child)
    && pipe(my $report, my $report_child) && pipe(my $wait, my $tell) or return;
  my $pid = fork // return;
  if ($pid == 0) {
    # PR_SET_PDEATHSIG: exit with the helper.
    syscall $SYS->{prctl}, 1, 9, 0, 0, 0;
    # It must not keep open what the helper closes: sockets, and the other ends of pipes.
    close_others($stdin, $stdout_child, $stderr_child, $report_child, $wait) or POSIX::_exit(1);
    my %handle = (stdin => $stdin, stdout => $stdout_child, stderr => $stderr_child, report => $report_child);
    $warm_up->(\%handle);
    my $message = '';
    # Do not read to end of file, because other children may keep the pipe open for a while.
    until (length $message >= 4 && length $message >= 4 + unpack 'N', $message) {
      sysread $wait, $message, MESSAGE_MAX, length $message or POSIX::_exit(0);
    }
    $become->(\%handle, unpack '(N/a)*', substr $message, 4);
  }
  $spare = { pid => $pid, stdout => $stdout, stderr => $stderr, report => $report, tell => $tell };
}

# Starts a process from the spare child, in the cgroup of $procs. Returns its pid and the read ends of its stdout,
# stderr and report pipes, or undef if no spare is available.
sub take_spare {
  my ($procs, @message) = @_;
  my $message = pack 'N/a', pack '(N/a)*', @message;
  return undef if !$spare || length $message > MESSAGE_MAX;
  # The helper moves it, so that a signal to the whole cgroup reaches it from now on.
  return undef unless spew($procs, $spare->{pid});
  # It may just have been killed, which reap will detect.
  defined syswrite $spare->{tell}, $message or return undef;
  my $taken = $spare;
  undef $spare;
  close delete $taken->{tell};
  return $taken;
}

# Returns true if the exited process was the spare child, whose pid may now be reused. If it exited by itself, so
# would the next one.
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
