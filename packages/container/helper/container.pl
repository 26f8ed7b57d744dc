#!/usr/bin/perl
# Prepares the mounts of a container in a private mount namespace, then executes crun or runc.
# The host never sees these mounts, so no crash can leak them.
#
# This is a program of its own, not a part of spawner.pl, so that a helper left running by an older
# release can start containers. It loads no modules because it runs at every container start.
#
# Arguments: ERROR-FILE CALLS STEP... CALLS is `name=number,...` for the system calls used here.
# Each step is a name from %step followed by its arguments; src/oci/steps.ts builds them.
use strict;
## no critic (RequireUseWarnings) - loading the module would slow each start

my ($error_file, $calls, @steps) = @ARGV;
my %call = split /[=,]/, $calls;

my ($AT_FDCWD, $AT_EMPTY_PATH, $AT_RECURSIVE) = (-100, 0x1000, 0x8000);
my ($READ_ONLY, $NO_SUID, $NO_DEV, $NO_EXEC, $ID_MAP) = (1, 2, 4, 8, 0x100000);
my %MOUNT_FLAG = (ro => $READ_ONLY, nosuid => $NO_SUID, nodev => $NO_DEV, noexec => $NO_EXEC);
my $ENOSYS = 38;
my $PORTS_PROGRAM = 'flotilla_ports';

# The user namespace whose mapping the `m` flag of `bind` applies, and the host ID of its root.
my ($user_namespace, $root_id);
# That namespace owns the container's network namespace.
my $owns_network;

# The first process of a container that is created and not started yet.
my $created_pid;
# The CPU affinity that this process had before it created that container.
my $affinity;

# Name => [number of arguments, function].
my %step = (
  unshare     => [0, \&enter_mount_namespace],
  stage       => [1, \&stage],
  users       => [2, \&create_user_namespace],
  probe       => [1, \&probe],
  'probe-owner'  => [0, sub { syswrite STDOUT, $owns_network ? "yes\n" : "no\n" }],
  'export-users' => [1, \&export_user_namespace],
  bind        => [3, \&bind_mount],
  share       => [6, sub { shares('mount_share', @_) }],
  populate    => [3, sub { shares('populate', @_) }],
  directory   => [2, sub { shares('check_directory', @_) }],
  link        => [2, sub { symlink $_[0], $_[1] or die "cannot link $_[1]: $!\n" }],
  overlay     => [2, \&mount_overlay],
  network     => [1, \&enter_network],
  join        => [1, \&join_pod],
  borrow      => [3, \&borrow_mount],
  pod         => [4, \&create_pod],
  cgroup      => [1, \&join_cgroup],
  sysctl      => [2, \&set_sysctl],
  sysfs       => [2, \&mount_sysfs],
  device      => [5, \&create_device],
  detach      => [1, sub { call('umount2', $_[0], 2) == 0 or die "cannot unmount $_[0]: $!\n" }],
  'read-only' => [1, \&make_read_only],
  ports       => [2, \&allow_low_ports],
  pipes       => [0, \&share_pipes],
  apparmor    => [1, \&set_apparmor_profile],
  console     => [3, \&start_console],
  'open-input' => [0, \&open_input],
  create      => [2, sub { create_container($_[0], splice @steps, 0, $_[1]) }],
  affinity    => [0, \&pass_affinity],
  proc        => [1, \&mount_proc],
  'root-flags' => [1, \&set_root_flags],
  hold        => [0, sub { syswrite STDOUT, "ready\n"; sleep }],
  exec        => [0, sub { exec { $steps[0] } @steps or die "cannot execute $steps[0]: $!\n" }],
);

eval {
  while (defined(my $name = shift @steps)) {
    my ($count, $function) = @{ $step{$name} // die "unknown step $name\n" };
    $function->(splice @steps, 0, $count);
  }
  1;
} or do {
  my $reason = $@;
  kill 'KILL', $created_pid if $created_pid;
  open(my $file, '>', $error_file) or die $reason;
  syswrite $file, $reason;
  exit 1;
};

# Copies the arguments: syscall needs writable strings.
sub call {
  my ($name, @arguments) = @_;
  return syscall $call{$name}, @arguments;
}

# Calls a function of Shares.pm, which only a container with a share loads.
sub shares {
  my ($name, @arguments) = @_;
  local @INC = (__FILE__ =~ s{/[^/]*$}{}r, @INC);
  require Shares;
  Shares->can($name)->(@arguments);
}

sub enter_mount_namespace {
  my ($new_mounts, $recursive_slave) = (0x20000, 0x4000 | 0x80000);
  call('unshare', $new_mounts) == 0 && call('mount', 'none', '/', 0, $recursive_slave, 0) == 0
    or die "cannot create a mount namespace: $!\n";
}

# Mounts a tmpfs and enters it. The targets of later steps are relative to it, and they have no user namespace yet.
sub stage {
  my ($path) = @_;
  undef $user_namespace;
  mkdir $path;
  call('mount', 'tmpfs', $path, 'tmpfs', 0, 'mode=711,size=1m') == 0 && chdir $path
    or die "cannot mount a tmpfs at $path: $!\n";
}

# Prefers the user namespace that owns the network namespace at $network, in which the container's
# capabilities apply to that network. Leaves $user_namespace undefined on failure; `probe` reports that.
sub create_user_namespace {
  my ($map, $network) = @_;
  my $owner = owner_of($network);
  $user_namespace = $owner && map_users($map, sub { call('setns', fileno $owner, 0) });
  $owns_network = !!$user_namespace;
  $user_namespace ||= map_users($map, sub { call('unshare', 0x10000000) });
  $root_id = (split ' ', $map)[1] + 0;
}

# NS_GET_USERNS of ioctl_ns(2).
sub owner_of {
  my ($path) = @_;
  open(my $namespace, '<', $path) or return undef;
  my $fd = ioctl($namespace, 0xb701, 0) or return undef;
  open(my $owner, '<&=', $fd + 0) or return undef;
  return $owner;
}

# Returns the user namespace into which $enter takes a child, if it has this mapping or can be given it.
sub map_users {
  my ($map, $enter) = @_;
  pipe(my $created, my $report) && pipe(my $wait, my $release) or die "pipe: $!\n";
  my $pid = fork // die "fork: $!\n";
  if ($pid == 0) {
    close $release;
    $enter->();
    close $report;
    sysread $wait, my $ignored, 1;
    call('exit_group', 0);
  }
  close $report;
  sysread $created, my $ignored, 1;
  my $mapped = grep {
    my ($file, $found);
    # A mapping can be written only once.
    open($file, '>', "/proc/$pid/$_") && syswrite $file, $map;
    open($file, '<', "/proc/$pid/$_") && sysread $file, $found, 4096;
    join(' ', split ' ', $found) eq join(' ', split ' ', $map);
  } qw(uid_map gid_map);
  my $handle;
  undef $handle unless $mapped == 2 && open($handle, '<', "/proc/$pid/ns/user");
  close $release;
  waitpid $pid, 0;
  return $handle;
}

# Mounts the user namespace at a path, by which the container runtime joins it.
sub export_user_namespace {
  my ($target) = @_;
  die "cannot join the user namespace of the container's network\n" unless $owns_network;
  bind_mount('/proc/self/fd/' . fileno $user_namespace, $target, '');
}

# Prints whether a path can be mounted with the ID mapping.
sub probe {
  my ($path) = @_;
  my $tree = clone_tree($path, $AT_RECURSIVE);
  my $works = $user_namespace && set_attributes($tree, '', $AT_RECURSIVE, $ID_MAP, 0);
  call('close', $tree);
  syswrite STDOUT, $works ? "yes\n" : "no\n";
}

sub clone_tree {
  my ($path, $recursive) = @_;
  my $clone_and_close_on_exec = 1 | 02000000;
  my $tree = call('open_tree', $AT_FDCWD, $path, $clone_and_close_on_exec | $recursive);
  return $tree >= 0 ? $tree : die "cannot mount $path: $!\n";
}

# Checks and mounts one descriptor, because another container may replace a directory at any time.
sub clone_exact_tree {
  my ($path, $recursive) = @_;
  my $path_only = 010000000;
  sysopen(my $handle, $path, $path_only) or die "cannot mount $path: $!\n";
  my $opened = '/proc/self/fd/' . fileno $handle;
  readlink($opened) eq $path or die "cannot mount $path: it leads through a symbolic link\n";
  return clone_tree($opened, $recursive);
}

sub set_attributes {
  my ($fd, $path, $flags, $set, $clear) = @_;
  my $attributes = pack 'Q4', $set, $clear, 0, $set & $ID_MAP ? fileno $user_namespace : 0;
  return call('mount_setattr', $fd, $path, $flags | $AT_EMPTY_PATH, $attributes, 32) == 0;
}

# Before Linux 5.12, which has mount_setattr, each mount at or below a path is changed on its own.
sub remount {
  my ($path, $set, $clear) = @_;
  my ($bind_and_remount, $path_only) = (0x1000 | 0x20, 010000000);
  sysopen(my $handle, $path, $path_only) && open(my $table, '<', '/proc/self/mountinfo') or return 0;
  my $top = readlink '/proc/self/fd/' . fileno $handle;
  # A later mount hides an earlier one at the same place.
  my %options = map { (split)[4, 5] } <$table>;
  my $found;
  for my $escaped (keys %options) {
    my $point = $escaped =~ s/\\([0-7]{3})/chr oct $1/ger;
    next unless index("$point/", "$top/") == 0;
    my $flags = $set;
    $flags |= $MOUNT_FLAG{$_} // 0 for split /,/, $options{$escaped};
    call('mount', 'none', $point, 0, $bind_and_remount | $flags & ~$clear, 0) == 0 or return 0;
    $found = 1;
  }
  return $found;
}

# Flags: m ID-mapped, r read-only, d no devices, x executable, R with the mounts below it,
# L only if the source leads through no symbolic link.
sub bind_mount {
  my ($source, $target, $flags) = @_;
  my %has = map { $_ => 1 } split //, $flags;
  die "cannot create a user namespace\n" if $has{m} && !$user_namespace;
  my $recursive = $has{R} ? $AT_RECURSIVE : 0;
  my $tree = $has{L} ? clone_exact_tree($source, $recursive) : clone_tree($source, $recursive);
  my $set = ($has{m} ? $ID_MAP : 0) | ($has{r} ? $READ_ONLY : 0) | ($has{d} ? $NO_DEV : 0);
  my $from_descriptor = 4;
  my $clear = $has{x} ? $NO_EXEC : 0;
  my $is_set = set_attributes($tree, '', $recursive, $set, $clear);
  ($is_set || $! == $ENOSYS && !$has{m})
    && (-d "/proc/self/fd/$tree" ? mkdir $target : open(my $file, '>', $target))
    && call('move_mount', $tree, '', $AT_FDCWD, $target, $from_descriptor) == 0
    && ($is_set || remount($target, $set, $clear))
    or die "cannot mount $source: $!\n";
  call('close', $tree);
}

# Overlayfs writes with the credentials of the process that mounted it, and an ID-mapped upper
# directory accepts only mapped IDs. So this mounts as the container's root, keeping its capabilities.
sub mount_overlay {
  my ($target, $options) = @_;
  my ($get_bits, $set_bits, $no_setuid_fixup) = (27, 28, 4);
  my $bits = call('prctl', $get_bits, 0, 0, 0, 0);
  mkdir $target;
  if ($user_namespace) {
    call('prctl', $set_bits, $bits | $no_setuid_fixup, 0, 0, 0) == 0 or die "prctl: $!\n";
    call($_, $root_id) for qw(setfsuid setfsgid);
  }
  call('mount', 'overlay', $target, 'overlay', $NO_DEV, $options) == 0
    or die "cannot mount the overlay file system: $!\n";
  call($_, 0) for qw(setfsuid setfsgid);
  call('prctl', $set_bits, $bits, 0, 0, 0);
}

# The steps that follow change the namespace's settings, so it must not be the host's.
sub enter_network {
  my ($path) = @_;
  my $network_only = 0x40000000;
  open(my $namespace, '<', $path) or die "cannot open the network namespace $path: $!\n";
  die "$path is the host's network namespace\n"
    if join(':', (stat $namespace)[0, 1]) eq join(':', (stat '/proc/self/ns/net')[0, 1]);
  call('setns', fileno $namespace, $network_only) == 0
    or die "cannot enter the network namespace $path: $!\n";
}

# Creates a pod's namespaces. The staging directory becomes the root, so that no host mount stays busy.
sub create_pod {
  my ($hostname, $shm_options, $has_own_network, $pid_file) = @_;
  my ($ipc_and_uts, $network, $safe) = (0x8000000 | 0x4000000, 0x40000000, $NO_SUID | $NO_DEV | $NO_EXEC);
  call('unshare', $ipc_and_uts | ($has_own_network ? $network : 0)) == 0
    && call('sethostname', $hostname, length $hostname) == 0
    or die "cannot create the pod's namespaces: $!\n";
  if ($has_own_network) {
    my ($set_flags, $request) = (0x8914, pack 'a16 s x22', 'lo', 1);
    my $socket;
    socket($socket, 2, 2, 0) && ioctl($socket, $set_flags, $request)
      or die "cannot bring up the loopback interface: $!\n";
  }
  mkdir $_ for qw(shm mqueue);
  call('mount', 'shm', 'shm', 'tmpfs', $safe, $shm_options) == 0
    && call('mount', 'mqueue', 'mqueue', 'mqueue', $safe, 0) == 0
    or die "cannot mount the pod's /dev/shm and /dev/mqueue: $!\n";
  linger($pid_file);
}

# Leaves an idle child behind, as a detached container runtime leaves its container.
sub linger {
  my ($pid_file) = @_;
  open(my $file, '>', $pid_file) or die "cannot create $pid_file: $!\n";
  open(my $errors, '>', $error_file) or die "cannot create $error_file: $!\n";
  unless (call('pivot_root', '.', '.') == 0 && call('umount2', '.', 2) == 0 && chdir '/') {
    syswrite $errors, "cannot leave the host's file system: $!\n";
    exit 1;
  }
  my $pid = fork // die "fork: $!\n";
  if ($pid == 0) {
    close $_ for $file, $errors;
    $0 = 'flotilla-pod';
    sleep while 1;
  }
  syswrite $file, "$pid\n";
  exit 0;
}

# Enters the IPC and UTS namespaces of a process in a pod.
sub join_pod {
  my ($pid) = @_;
  for my $type (qw(ipc uts)) {
    open(my $namespace, '<', "/proc/$pid/ns/$type") or die "cannot join the pod: $!\n";
    die "cannot join the pod: it has exited\n" if (stat $namespace)[1] == (stat "/proc/self/ns/$type")[1];
    call('setns', fileno $namespace, 0) == 0 or die "cannot join the pod: $!\n";
  }
}

# Mounts a directory of another process's mount namespace. Only a process in there can clone it.
sub borrow_mount {
  my ($pid, $source, $target) = @_;
  my $open = sub { open(my $file, '<', $_[0]) or die "cannot open $_[0]: $!\n"; $file };
  my ($own, $other, $directory) = map { $open->($_) } '/proc/self/ns/mnt', "/proc/$pid/ns/mnt", '.';
  call('setns', fileno $other, 0) == 0 or die "cannot enter the pod: $!\n";
  my $tree = eval { clone_tree($source, 0) };
  call('setns', fileno $own, 0) == 0 && chdir $directory or die "cannot leave the pod: $!\n";
  my $from_descriptor = 4;
  defined $tree && mkdir($target) && call('move_mount', $tree, '', $AT_FDCWD, $target, $from_descriptor) == 0
    or die $@ || "cannot mount the pod's $source: $!\n";
  call('close', $tree);
}

# Such a cgroup has no limit, so a refusal does no harm.
sub join_cgroup {
  my ($path) = @_;
  open(my $file, '>', "$path/cgroup.procs") or return;
  syswrite $file, "0\n";
}

sub set_sysctl {
  my ($name, $value) = @_;
  my $file;
  open($file, '+<', '/proc/sys/' . $name =~ tr{.}{/}r) && syswrite $file, "$value\n"
    or die "cannot set the sysctl $name to $value: $!\n";
}

sub mount_sysfs {
  my ($target, $read_only) = @_;
  mkdir $target;
  call('mount', 'sysfs', $target, 'sysfs', ($read_only ? $READ_ONLY : 0) | $NO_SUID | $NO_DEV | $NO_EXEC, 0) == 0
    or die "cannot mount sysfs: $!\n";
}

sub create_device {
  my ($target, $mode, $device, $uid, $gid) = @_;
  call('mknodat', $AT_FDCWD, $target, $mode + 0, $device + 0) == 0
    && chown($uid, $gid, $target) && chmod($mode & 0777, $target)
    or die "cannot create a device node: $!\n";
}

sub make_read_only {
  my ($path) = @_;
  set_attributes($AT_FDCWD, $path, $AT_RECURSIVE, $READ_ONLY, 0) || $! == $ENOSYS && remount($path, $READ_ONLY, 0)
    or die "cannot make $path read-only: $!\n";
}

# Opening /dev/stdout checks the pipe's mode, which must not depend on the user. A read-only
# /dev/null becomes a private copy, because crun changes the owner of the standard streams.
sub share_pipes {
  for my $fd (0 .. 2) {
    my $path = "/proc/self/fd/$fd";
    chmod $fd ? 0666 : 0444, $path if readlink($path) =~ /^pipe:/;
  }
  return unless readlink('/proc/self/fd/0') eq '/dev/null';
  create_device('null', 020666, 0x103, 0, 0);
  open(STDIN, '<', 'null') or die "cannot open a copy of /dev/null: $!\n";
}

# The container runtime starts under this profile, and the container inherits it. `apparmorProfile` in
# the bundle is not enough: with no_new_privs, crun stacks that profile on the one that AppArmor 4 has for
# crun. That one is unconfined, so the host's profiles would still attach.
sub set_apparmor_profile {
  my ($name) = @_;
  my $file;
  open($file, '>', '/proc/self/attr/apparmor/exec') && syswrite $file, "exec $name"
    or die "cannot enter the AppArmor profile $name: $!\n";
}

# Starts console.pl with a socket to which the container runtime sends the container's terminal.
sub start_console {
  my ($script, $path, $pid_file) = @_;
  my ($unix, $stream, $runtime, $socket) = (1, 1, $$);
  socket($socket, $unix, $stream, 0) && bind($socket, pack 'S Z108', $unix, $path) && listen($socket, 1)
    or die "cannot listen at $path: $!\n";
  return if fork // die "fork: $!\n";
  open(STDIN, '<&', $socket) && exec { $^X } $^X, $script, $path, $pid_file, $runtime;
  call('exit_group', 1);
}

# A pipe that is open for writing too never reaches its end.
sub open_input {
  pipe(my $reader, my $writer) or die "pipe: $!\n";
  open(STDIN, '+<', '/proc/self/fd/' . fileno $reader) or die "cannot open standard input: $!\n";
}

# Runs `crun create` or `runc create`. If that fails, the reason is in its log.
sub create_container {
  my ($pid_file, @command) = @_;
  # runc turns the cpuset controller on. Before Linux 6.2, that resets this process's affinity too.
  my $mask = pack 'x1024';
  $affinity = $mask if syscall($call{sched_getaffinity}, 0, length $mask, $mask) > 0;
  my $pid = fork // die "fork: $!\n";
  if ($pid == 0) {
    $ENV{LISTEN_PID} = $$ if exists $ENV{LISTEN_PID};
    exec { $command[0] } @command or die "cannot execute $command[0]: $!\n";
  }
  waitpid $pid, 0;
  exit 1 if $?;
  open(my $file, '<', $pid_file) or die "cannot read $pid_file: $!\n";
  $created_pid = <$file> + 0;
}

sub pass_affinity {
  defined $affinity && call('sched_setaffinity', $created_pid, length $affinity, $affinity) == 0
    or die "cannot set the CPU affinity: $!\n";
}

# Mounts another /proc over the container's. Only a child can be in the container's PID namespace.
sub mount_proc {
  my ($options) = @_;
  my $open = sub { open(my $file, '<', $_[0]) or die "cannot open $_[0]: $!\n"; $file };
  my ($own, $pids, $mounts) = map { $open->("/proc/$_") } 'self/ns/pid',
    "$created_pid/ns/pid", "$created_pid/ns/mnt";
  call('setns', fileno $pids, 0) == 0 or die "cannot enter the container: $!\n";
  my $pid = fork // die "fork: $!\n";
  if ($pid == 0) {
    my $mounted = call('setns', fileno $mounts, 0) == 0
      && call('mount', 'proc', '/proc', 'proc', $NO_SUID | $NO_DEV | $NO_EXEC, $options) == 0;
    call('exit_group', $mounted ? 0 : $! + 0);
  }
  waitpid $pid, 0;
  if ($?) { $! = $? >> 8; die "cannot mount /proc with $options: $!\n" }
  call('setns', fileno $own, 0) == 0 or die "cannot leave the container: $!\n";
}

# Gives the root of the created container these flags, such as `nodev,ro`. The mounts below it keep theirs.
sub set_root_flags {
  my ($names) = @_;
  my ($bind_and_remount, $flags) = (0x1000 | 0x20, 0);
  $flags |= $MOUNT_FLAG{$_} for split /,/, $names;
  open(my $mounts, '<', "/proc/$created_pid/ns/mnt") or die "cannot enter the container: $!\n";
  my $pid = fork // die "fork: $!\n";
  if ($pid == 0) {
    my $is_set = call('setns', fileno $mounts, 0) == 0
      && call('mount', 'none', '/', 0, $bind_and_remount | $flags, 0) == 0;
    call('exit_group', $is_set ? 0 : $! + 0);
  }
  waitpid $pid, 0;
  if ($?) { $! = $? >> 8; die "cannot mount the container's root with $names: $!\n" }
}

# Replaces this program's bind hooks on a cgroup; an empty program only removes them. See bpf(2).
sub allow_low_ports {
  my ($path, $digits) = @_;
  my ($load, $attach, $socket_address, $allow_multi) = (5, 8, 18, 2);
  my ($program, $license) = (pack('H*', $digits), 'Apache-2.0');
  open(my $cgroup, '<', $path) or die "cannot open $path: $!\n";
  for my $hook (8, 9) {
    remove_hooks($cgroup, $hook);
    next if $program eq '';
    my $fd = bpf($load, pack 'L2 P P x24 a16 x4 L',
      $socket_address, length($program) / 8, $program, $license, $PORTS_PROGRAM, $hook);
    next if $fd >= 0 && bpf($attach, pack 'L4', fileno $cgroup, $fd, $hook, $allow_multi) == 0;
    syswrite STDERR, "flotilla: this container cannot bind the host's privileged ports: bpf: $!\n";
    return;
  }
}

sub remove_hooks {
  my ($cgroup, $hook) = @_;
  my ($detach, $open_by_id, $describe, $query) = (9, 13, 15, 16);
  my $ids = pack 'L64';
  bpf($query, pack 'L4 P L x36', fileno $cgroup, $hook, 0, 0, $ids, 64) == 0 or return;
  for my $id (grep { $_ } unpack 'L*', $ids) {
    my $fd = bpf($open_by_id, pack 'L3', $id, 0, 0);
    my $info = pack 'x80';
    next unless $fd >= 0 && bpf($describe, pack 'L2 P', $fd, 80, $info) == 0;
    next unless unpack('x64 Z16', $info) eq $PORTS_PROGRAM;
    bpf($detach, pack 'L3', fileno $cgroup, $fd, $hook);
  }
}

sub bpf { return call('bpf', $_[0], $_[1], length $_[1]) }
