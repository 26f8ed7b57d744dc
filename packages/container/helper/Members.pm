# Lists and signals the processes of a sandbox.
package Members;
use strict;
use warnings;
use System;
use parent 'Exporter';

our @EXPORT = qw(deliver end_of is_empty members signal_all);

# Signals whose default is not to end the process (signal(7)), and those that cannot be handled.
my %harmless = map { $_ => 1 } 0, 9, 17, 18, 19, 20, 21, 22, 23, 28;

# Every process of a sandbox: those of its cgroup and the cgroups below, or all descendants.
sub members {
  my ($box) = @_;
  return keys %{ $box->{main} } if $box->{track} eq 'none';
  return descendants() if $box->{track} eq 'tree';
  return cgroup_members($box->{track});
}

sub cgroup_members {
  my ($directory) = @_;
  my @pids = split /\n/, slurp("$directory/cgroup.procs") // '';
  opendir(my $handle, $directory) or return @pids;
  for (readdir $handle) {
    push @pids, cgroup_members("$directory/$_") if !/^\./ && -d "$directory/$_";
  }
  return @pids;
}

sub descendants {
  my %children;
  opendir(my $handle, '/proc') or return;
  for my $pid (grep { /^\d/ } readdir $handle) {
    my $stat = slurp("/proc/$pid/stat") // next;
    # The name, in parentheses, may hold anything.
    my ($state, $parent) = $stat =~ /.*\) (\S) (\d+)/s or next;
    push @{ $children{$parent} }, $pid unless $state eq 'Z' || $state eq 'X';
  }
  my @found = @{ $children{$$} // [] };
  for (my $i = 0; $i < @found; $i++) { push @found, @{ $children{ $found[$i] } // [] } }
  return @found;
}

sub is_empty {
  my ($box) = @_;
  return 0 if %{ $box->{main} };
  return 1 if $box->{track} eq 'none';
  if ($box->{track} ne 'tree') {
    my $events = slurp("$box->{track}/cgroup.events");
    return 1 if defined $events && $events =~ /^populated 0/m;
  }
  return !members($box);
}

sub signal_all {
  my ($box, $number) = @_;
  if ($number == 9 && kill_cgroup($box->{track})) {
    # Linux 6.18 kills whatever clone3 puts into a cgroup that was killed before (it compares the
    # parent's kill_seq with the cgroup's): from now on this cgroup is joined after a plain fork.
    delete $box->{cgroup};
    return;
  }
  my %seen;
  # Repeat for processes forked while the list was read. This is bounded, because a fork bomb outruns any list.
  for (1 .. 16) {
    my @new = grep { !$seen{$_}++ } members($box);
    last unless @new;
    deliver($box, $number, $_) for @new;
  }
}

# Sends a signal. The kernel discards any signal that a container's first process does not handle, even a fatal one
# (pid_namespaces(7)). Such a process gets SIGKILL instead, and end_of reports the intended signal. A service that
# relies on SIGTERM's default action thus stops in a container as it does outside.
sub deliver {
  my ($box, $number, $pid) = @_;
  my $before = $box->{main}{$pid} && unhandled($pid, $number);
  kill $number, $pid or return 0;
  return 1 unless $before && was_dropped($pid, $number, $before);
  $box->{stands_for}{$pid} = $number;
  kill 9, $pid;
  return 1;
}

# The status of a container's first process if it shows no sign of handling the signal.
sub unhandled {
  my ($pid, $number) = @_;
  return undef if $harmless{$number};
  my $status = slurp("/proc/$pid/status") // return undef;
  return undef unless $status =~ /^NSpid:(?:\s+\d+)+\s+1$/m;
  # The process deals with a signal that is caught, ignored, blocked (a signalfd) or pending.
  for my $mask ($status =~ /^(?:SigBlk|SigIgn|SigCgt|ShdPnd):\s+([0-9a-f]+)$/mg) {
    my $digit = substr $mask, -1 - int(($number - 1) / 4), 1;
    return undef if hex($digit) >> ($number - 1) % 4 & 1;
  }
  # During sigtimedwait, in which tini and dumb-init sleep, the status does not show the blocked signals.
  return undef if (slurp("/proc/$pid/syscall") // '') =~ /^$SYS->{rt_sigtimedwait} /;
  return (slurp("/proc/$pid/wchan") // '') =~ /sigtimedwait/ ? undef : $status;
}

# A process that has just been woken from sigtimedwait looks like one without a handler. If it took
# the signal, it has it pending, or blocks it, or has gone to sleep again since the last look.
sub was_dropped {
  my ($pid, $number, $before) = @_;
  my $sleeps = sub { $_[0] =~ /^voluntary_ctxt_switches:\s+(\d+)/m ? $1 : 0 };
  for (1 .. 16) {
    my $after = unhandled($pid, $number) // return 0;
    return 1 if $sleeps->($after) == $sleeps->($before);
    $before = $after;
  }
  return 1;
}

# Returns the wait status to report, with the intended signal in place of a substituted SIGKILL.
sub end_of {
  my ($box, $pid, $status) = @_;
  my $meant = delete $box->{stands_for}{$pid};
  return defined $meant && ($status & 0x7f) == 9 ? $meant : $status;
}

sub kill_cgroup {
  my ($directory) = @_;
  return $directory =~ m{^/} && -e "$directory/cgroup.kill" && spew("$directory/cgroup.kill", '1');
}

1;
