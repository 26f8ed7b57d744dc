# File systems that are mounted on first access (systemd.automount(5)). The kernel's autofs reports an access through
# a pipe and blocks the process until it is answered. The helper holds automounts across daemon restarts. The calls
# are in the kernel's documentation of autofs and its control device; the numbers are from linux/auto_dev-ioctl.h.
package Automounts;
use strict;
use warnings;
use Errno qw(EHOSTDOWN ENODEV ENOENT);
use POSIX ();
use Conversation;
use System;
use Watch;
use parent 'Exporter';

our @EXPORT = qw(close_automount end_automounts expire_automount free_daemon make_automount settle_automount);

use constant {
  DEVICE     => '/dev/autofs',
  SOURCE     => 'flotilla',    # the source in the kernel's mount table
  HEAD       => 24,            # bytes of a call's parameters without a path
  PACKET_MAX => 4096,
  MOUNTS_MAX => 32,            # mounts stacked on one mount point
  LOOK_S     => 0.2,
  GUARD_S    => 5,             # time allowed for the guard of a killed helper
  TOKENS     => 100_000,       # no process still waits for an older token
  OPENMOUNT  => 0x74,
  READY      => 0x76,
  FAIL       => 0x77,
  SETPIPEFD  => 0x78,
  CATATONIC  => 0x79,
  TIMEOUT    => 0x7a,
  EXPIRE     => 0x7c,
};

my %request_kind = (5 => 'mount', 6 => 'unmount');    # autofs_ptype_missing_direct, autofs_ptype_expire_direct

# By key: path, device (its number), pipe, requests (by token: kind and pid), expiring (a process).
my %automount;
my ($control, $guard);

# Reuses an automount of an earlier daemon, and repeats its pending requests.
sub make_automount {
  my ($request, $key, $path, $options, $idle_s) = @_;
  my $made = eval {
    $automount{$key} //= open_automount($key, $path, $options);
    call_for($automount{$key}, [TIMEOUT, pack 'Q', $idle_s]) or die "$path: $!\n";
  };
  if (!$made) {
    chomp(my $reason = $@);
    end_automount(delete $automount{$key});
    failed($request, 'resources', $reason);
    return;
  }
  ok($request);
  my $requests = $automount{$key}{requests};
  send_frame('wanted', $key, $_, @{ $requests->{$_} }) for keys %$requests;
}

sub open_automount {
  my ($key, $path, $options) = @_;
  if (!$control) { open($control, '<', DEVICE) or die DEVICE . ": $!\n" }
  $guard //= leave_guard();
  pipe(my $pipe, my $kernel) or die "pipe: $!\n";
  my $automount = { path => $path, pipe => $pipe, requests => {} };
  if (my $left = automount_at($path)) {
    die "$path is already an automount point\n"
      if !defined $left->{group} || (slurp("/proc/$left->{group}/cmdline") // '') =~ /^flotilla/;
    # Left by a killed helper. Another file system may be mounted over it.
    is_accessible($path) or die "$path: processes left by a killed helper are blocked on this mount point; kill them\n";
    $automount->{device} = $left->{device};
    call_for($automount, [CATATONIC, ''], [SETPIPEFD, pack 'l', fileno $kernel]) or die "$path: $!\n";
  } else {
    my ($source, $type) = (SOURCE, 'autofs');
    my $given = join ',', 'fd=' . fileno $kernel, 'pgrp=' . getpgrp, qw(minproto=5 maxproto=5 direct),
      $options eq '' ? () : $options;
    syscall($SYS->{mount}, $source, $path, $type, 0, $given) == 0 or die "$path: $!\n";
    $automount->{device} = (lstat $path)[0];
  }
  nonblock($pipe);
  add_watch(fileno $pipe, sub { read_request($key) }, 0);
  return $automount;
}

# Returns the automounts in the kernel's mount table: path, device number and, for a helper's, the process group that
# never blocks on it.
sub automounts {
  return map {
    my ($major, $minor, $place, $source, $group) =
      /^\S+ \S+ (\d+):(\d+) \S+ (\S+) .* - autofs (\S+) (?:.*\bpgrp=(\d+))?/;
    !defined $place ? () : {
      path => $place =~ s/\\([0-7]{3})/chr oct $1/ger,
      device => $minor & 0xff | $major << 8 | ($minor & ~0xff) << 12,
      group => $source eq SOURCE ? $group : undef,
    };
  } split /\n/, slurp('/proc/self/mountinfo') // '';
}

sub automount_at {
  my ($path) = @_;
  return (grep { $_->{path} eq $path } automounts())[-1];
}

# Forks a guard that releases all blocked processes if this helper is killed. No other process could: outside this
# process group every access blocks, even an unmount. (CATATONIC does not wake them.)
sub leave_guard {
  pipe(my $end, my $life) or die "pipe: $!\n";
  my $pid = fork // die "fork: $!\n";
  if ($pid) { nonblock($life); return $life }
  # Closed explicitly for kernels without close_range, because end of file signals the helper's exit.
  close $life;
  close_others($end, $control);
  my $newest = 0;
  while (sysread $end, my $tokens, 4096) { $newest = unpack 'L', substr $tokens, -4 }
  for my $left (grep { ($_->{group} // 0) == getpgrp } automounts()) {
    my $opened = open_root($left) // next;
    # Tokens are numbered across all automounts, and the kernel rejects unknown ones. The guard may have missed the
    # latest.
    for (my $token = $newest + 100; $token > 0 && $token > $newest - TOKENS; $token--) {
      call(FAIL, $opened, pack('L l', $token, -ENODEV), '');
    }
    POSIX::close($opened);
  }
  POSIX::_exit(0);
}

# Whether a mount point whose helper is gone can be accessed. If processes are blocked on it, any access blocks too.
sub is_accessible {
  my ($path) = @_;
  my $pid = fork // return 0;
  if ($pid == 0) {
    lstat $path;
    POSIX::_exit(0);
  }
  my $until = boot_seconds() + GUARD_S;
  while (boot_seconds() < $until) {
    return 1 if waitpid($pid, POSIX::WNOHANG()) != 0;
    select undef, undef, undef, 0.02;
  }
  kill 9, $pid;
  return 0;
}

sub read_request {
  my ($key) = @_;
  my $automount = $automount{$key};
  my $got = sysread $automount->{pipe}, my $packet, PACKET_MAX;
  return unless defined $got;
  if (!$got) {
    remove_watch(fileno $automount->{pipe});
    $automount->{requests} = {};
    send_frame('unmounted', $key);
    return;
  }
  my ($type, $token, $pid) = (unpack 'l2 L2 Q L5', $packet)[1, 2, 8];
  my $kind = $request_kind{$type} or return;
  # As in systemd, the daemon's own access triggers no mount, because it would wait for itself.
  if ($kind eq 'mount' && $pid == daemon_pid()) { answer($automount, $token, ENOENT); return }
  $automount->{requests}{$token} = [$kind, $pid];
  syswrite $guard, pack 'L', $token;
  send_frame('wanted', $key, $token, $kind, $pid);
}

# If a request is already pending, the daemon can still block on the mount point, and then cannot answer. Returns the
# delay until the next check, or undef if no request is pending.
sub free_daemon {
  my @waiting = grep { %{ $_->{requests} } } values %automount or return undef;
  if (attached() && (slurp('/proc/' . daemon_pid() . '/wchan') // '') =~ /^autofs/) {
    for my $automount (@waiting) { answer($automount, $_, ENODEV) for keys %{ $automount->{requests} } }
  }
  return LOOK_S;
}

sub settle_automount {
  my ($request, $key, $token, $is_true) = @_;
  my $automount = $automount{$key};
  answer($automount, $token, $is_true ? 0 : ENODEV) if $automount && $automount->{requests}{$token};
  ok($request);
}

# A positive error would hang the kernel.
sub answer {
  my ($automount, $token, $error) = @_;
  delete $automount->{requests}{$token};
  return call_for($automount, $error ? [FAIL, pack 'L l', $token, -$error] : [READY, pack 'L', $token]);
}

# The call returns only once the file system is unmounted, which needs the helper, so a child makes it.
sub expire_automount {
  my ($request, $key) = @_;
  ok($request);
  my $automount = $automount{$key} or return;
  return if $automount->{expiring} && kill 0, $automount->{expiring};
  my $pid = fork // return;
  if ($pid == 0) {
    # PR_SET_PDEATHSIG: exit with the helper.
    syscall $SYS->{prctl}, 1, 9, 0, 0, 0;
    close_others($control);
    1 while call_for($automount, [EXPIRE, '']);
    POSIX::_exit(0);
  }
  $automount->{expiring} = $pid;
}

sub close_automount {
  my ($request, $key) = @_;
  end_automount(delete $automount{$key});
  ok($request);
}

sub end_automounts { end_automount(delete $automount{$_}) for keys %automount }

sub end_automount {
  my ($automount) = @_;
  return unless $automount;
  my ($path, $pipe, $requests) = @$automount{qw(path pipe requests)};
  answer($automount, $_, EHOSTDOWN) for keys %$requests;
  remove_watch(fileno $pipe);
  close $pipe;
  # MNT_DETACH, UMOUNT_NOFOLLOW. File systems mounted over it are unmounted first.
  for (1 .. MOUNTS_MAX) {
    my $there = automount_at($path);
    last if !$there || $there->{device} != $automount->{device} || syscall($SYS->{umount2}, $path, 2 | 8) != 0;
  }
}

# Makes ioctl calls, each a NUMBER and an ARGUMENT, on an automount, even a covered one. False if one fails. The mount
# is open only for the calls, because the kernel reports no accesses while it is open.
sub call_for {
  my ($automount, @calls) = @_;
  my $opened = open_root($automount) // return 0;
  my $refused = grep { !defined call($_->[0], $opened, $_->[1], '') } @calls;
  local $!;
  POSIX::close($opened);
  return !$refused;
}

sub open_root {
  my ($automount) = @_;
  return call(OPENMOUNT, -1, pack('L', $automount->{device}), "$automount->{path}\0");
}

# Returns the descriptor that the kernel has put into the parameters.
sub call {
  my ($number, $opened, $argument, $path) = @_;
  my $parameters = pack('L3 l a8', 1, 0, HEAD + length $path, $opened, $argument) . $path;
  return ioctl($control, 3 << 30 | HEAD << 16 | 0x93 << 8 | $number, $parameters)
    ? (unpack 'L3 l', $parameters)[3]
    : undef;
}

1;
