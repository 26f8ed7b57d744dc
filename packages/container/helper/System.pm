# Shared utilities: system calls by number, whole-file I/O and descriptor flags.
package System;
use strict;
use warnings;
use Fcntl qw(F_SETFL O_NONBLOCK);
use POSIX ();
use parent 'Exporter';

our @EXPORT = qw($SYS boot_seconds close_others monotonic_seconds nonblock slurp spew);

# Numbers of system calls that Perl has no function for.
my %generic = (
  prctl => 167, prlimit64 => 261, signalfd4 => 74, execve => 221, recvmsg => 212,
  unshare => 97, mount => 40, umount2 => 39, setgroups => 159, clone3 => 435,
  clock_gettime => 113, capset => 91, open_tree => 428, move_mount => 429, mount_setattr => 442,
  seccomp => 277, sched_setscheduler => 119, sched_setaffinity => 122, ioprio_set => 30,
  personality => 92, keyctl => 219, setns => 268, memfd_create => 279, kcmp => 272,
  epoll_create1 => 20, epoll_ctl => 21, epoll_pwait => 22, close_range => 436,
  inotify_init1 => 26, inotify_add_watch => 27, mq_open => 180, bpf => 280, set_mempolicy => 237,
  rt_sigtimedwait => 137,
);
my %numbers = (
  x86_64 => {
    prctl => 157, prlimit64 => 302, signalfd4 => 289, execve => 59, recvmsg => 47,
    unshare => 272, mount => 165, umount2 => 166, setgroups => 116, clone3 => 435,
    clock_gettime => 228, capset => 126, open_tree => 428, move_mount => 429, mount_setattr => 442,
    seccomp => 317, sched_setscheduler => 144, sched_setaffinity => 203, ioprio_set => 251,
    personality => 135, keyctl => 250, setns => 308, memfd_create => 319, kcmp => 312,
    epoll_create1 => 291, epoll_ctl => 233, epoll_pwait => 281, close_range => 436,
    inotify_init1 => 294, inotify_add_watch => 254, mq_open => 240, bpf => 321, set_mempolicy => 238,
    rt_sigtimedwait => 128,
  },
  aarch64 => \%generic,
  riscv64 => \%generic,
);

# Undefined on a machine whose numbers or pointer size are not known.
our $SYS = length(pack 'p', '') == 8 ? $numbers{ (POSIX::uname())[4] } : undef;

# Seconds since boot, including suspend, during which time passes for the rest of the cluster.
sub boot_seconds { return seconds_of(7) }

# The clock of Node's process.hrtime.
sub monotonic_seconds { return seconds_of(1) }

sub seconds_of {
  my ($clock) = @_;
  my $time = pack 'q2', 0, 0;
  syscall $SYS->{clock_gettime}, $clock, $time;
  my ($seconds, $nanoseconds) = unpack 'q2', $time;
  return $seconds + $nanoseconds / 1e9;
}

# Closes all descriptors except the standard ones and those given. False before Linux 5.9. Perl's reference counts of
# descriptors are not updated, so files opened later must be closed with POSIX::close, not close.
sub close_others {
  my $next = 3;
  for my $fd (sort { $a <=> $b } map { fileno $_ } @_) {
    syscall($SYS->{close_range}, $next, $fd - 1, 0) == 0 or return 0 if $fd > $next;
    $next = $fd + 1;
  }
  return syscall($SYS->{close_range}, $next, 0xffffffff, 0) == 0;
}

sub nonblock {
  my ($handle) = @_;
  # None of these handles has any other flag that F_SETFL can change.
  fcntl $handle, F_SETFL, O_NONBLOCK;
}

sub slurp {
  my ($path) = @_;
  open(my $handle, '<', $path) or return undef;
  my $text = '';
  1 while sysread $handle, $text, 65536, length $text;
  return $text;
}

sub spew {
  my ($path, $text) = @_;
  open(my $handle, '>', $path) or return 0;
  return defined syswrite $handle, $text;
}

1;
