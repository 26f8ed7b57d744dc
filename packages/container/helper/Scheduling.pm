# CPU, memory and I/O scheduling: nice(1), sched(7), set_mempolicy(2), ioprio_set(2).
package Scheduling;
use strict;
use warnings;
use System;
use parent 'Exporter';

our @EXPORT = qw(boost_killed set_realtime schedule);

sub schedule {
  my ($fail, $spec) = @_;
  if (defined $spec->{nice}) {
    setpriority(0, 0, $spec->{nice}) or $fail->('NICE', 201, "nice $spec->{nice}: $!");
  }
  if (defined $spec->{policy}) {
    my ($policy, $priority) = split /:/, $spec->{policy};
    my $parameters = pack 'l', $priority;
    syscall($SYS->{sched_setscheduler}, 0, $policy + 0, $parameters) == 0
      or $fail->('SETSCHEDULER', 214, "policy $policy, priority $priority: $!");
  }
  if (defined $spec->{processors}) {
    my $mask = mask_of(split / /, $spec->{processors});
    syscall($SYS->{sched_setaffinity}, 0, length $mask, $mask) == 0
      or $fail->('CPUAFFINITY', 215, "processors $spec->{processors}: $!");
  }
  if (defined $spec->{'memory-policy'}) {
    my ($mode, @nodes) = split / /, $spec->{'memory-policy'};
    my $mask = mask_of(@nodes);
    # The kernel reads one bit fewer than maxnode.
    syscall($SYS->{set_mempolicy}, $mode + 0, $mask, 8 * length($mask) + 1) == 0
      or $fail->('NUMA_POLICY', 242, "memory policy, nodes @nodes: $!");
  }
  if (defined $spec->{'io-priority'}) {
    my $of_a_process = 1;
    syscall($SYS->{ioprio_set}, $of_a_process, 0, $spec->{'io-priority'} + 0) == 0
      or $fail->('IOPRIO', 211, "I/O priority: $!");
  }
  if (defined $spec->{'timer-slack'}) {
    # PR_SET_TIMERSLACK
    syscall($SYS->{prctl}, 29, $spec->{'timer-slack'} + 0, 0, 0, 0) == 0
      or $fail->('TIMERSLACK', 212, "timer slack: $!");
  }
}

sub mask_of {
  my $mask = '';
  vec($mask, $_, 1) = 1 for @_;
  # The kernel wants whole words.
  $mask .= "\0" while length($mask) % 8;
  return $mask;
}

# Turns real-time round-robin scheduling on or off for this process. Children do not inherit it. Does nothing if it is
# not permitted.
sub set_realtime {
  my ($whether) = @_;
  my ($round_robin, $reset_on_fork) = (2, 0x40000000);
  my $priority = pack 'l', $whether ? 2 : 0;
  syscall $SYS->{sched_setscheduler}, 0, $whether ? $round_robin | $reset_on_fork : 0, $priority;
}

# Gives real-time priority to the threads of a process that was sent SIGKILL, since it needs CPU time to exit.
sub boost_killed {
  my ($pid) = @_;
  opendir(my $threads, "/proc/$pid/task") or return;
  my $priority = pack 'l', 1;
  syscall $SYS->{sched_setscheduler}, $_ + 0, 2, $priority for grep { /^\d/ } readdir $threads;
}

1;
