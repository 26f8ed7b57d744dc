# Restricts a child (systemd.exec(5), "Sandboxing" and "Capabilities"): namespaces, its view of the file system, and
# capabilities. Each step gets $fail, which reports an error and exits the child.
package Protection;
use strict;
use warnings;
use Errno ();
use Namespaces;
use POSIX ();
use System;
use parent 'Exporter';

our @EXPORT = qw(
  enter_namespaces enter_own_users filter_calls give_up_capabilities join_keyring join_namespaces
  refuse_new_privileges set_secure_bits take_ambient
);

use constant {
  AT_FDCWD        => -100,
  CLONE_RECURSIVE => 1 | 02000000 | 0x8000,    # OPEN_TREE_CLONE, close on exec, AT_RECURSIVE
  MS_SPARSE       => 2 | 4,                    # nosuid, nodev
  MS_REC          => 0x4000,
  EMPTY_PATH      => 0x1000,
  AND_BELOW       => 0x8000,                   # AT_RECURSIVE
  READ_ONLY       => 1,                        # of mount_setattr(2)
  NO_EXEC         => 8,
};

# The kernel takes these as bits, everything else as text.
my %mount_flag = (ro => 1, nosuid => 2, nodev => 4, noexec => 8, noatime => 0x400);
my %propagation = (shared => 0x100000, slave => 0x80000, private => 0x40000);
# The attributes that each kind of rule sets and clears on all mounts at and below its path.
my %change = ('read-only' => [READ_ONLY, 0], 'not-executable' => [NO_EXEC, 0], executable => [0, NO_EXEC]);

# namespaces: their names. mounts: four values per rule, KIND PATH DETAIL OPTIONAL, in order of application. Mounts or
# a propagation imply a mount namespace. root: the container directory to which the rules apply.
sub enter_namespaces {
  my ($fail, $namespaces, $mounts, $propagation, $root) = @_;
  my $flags = 0;
  $flags |= $NAMESPACE{$_} for @$namespaces, @$mounts || defined $propagation ? 'mounts' : ();
  return unless $flags;
  syscall($SYS->{unshare}, $flags) == 0 or $fail->('NAMESPACE', 226, "unshare: $!");
  return unless $flags & $NAMESPACE{mounts};
  my $propagate = sub {
    my ($none, $top) = ('none', '/');
    syscall($SYS->{mount}, $none, $top, 0, MS_REC | $propagation{ $_[0] }, 0) == 0
      or $fail->('NAMESPACE', 226, "mount: $!");
  };
  # The following mounts must not propagate to the host.
  $propagate->('slave');
  eval { arrange($root // '', @$mounts); 1 } or $fail->('NAMESPACE', 226, $@ =~ s/\n\z//r);
  $propagate->($propagation // 'shared');
}

# Joins existing namespaces, each given as "KIND PATH".
sub join_namespaces {
  my ($fail, @joined) = @_;
  for (@joined) {
    my ($kind, $path) = split / /, $_, 2;
    open(my $handle, '<', $path) or $fail->('NAMESPACE', 226, "$path: $!");
    syscall($SYS->{setns}, fileno $handle, $NAMESPACE{$kind}) == 0 or $fail->('NAMESPACE', 226, "$path: $!");
  }
}

# Enters a user namespace that maps root and the process's user to themselves, and all others to nobody. A child that
# waits for the namespace writes the map from outside.
sub enter_own_users {
  my ($fail, $uid, $gid, $capabilities) = @_;
  my $give_up = sub { $fail->('USER', 217, "user namespace: $_[0]") };
  pipe(my $told, my $tell) or $give_up->("pipe: $!");
  my $parent = $$;
  my $writer = fork // $give_up->("fork: $!");
  if ($writer == 0) {
    POSIX::close(fileno $tell);
    sysread $told, my $ignored, 1;
    my $map = sub { join '', map { "$_ $_ 1\n" } $_[0] ? (0, $_[0]) : 0 };
    my $written = spew("/proc/$parent/uid_map", $map->($uid)) && spew("/proc/$parent/gid_map", $map->($gid));
    POSIX::_exit($written ? 0 : $! + 0);
  }
  my $new_user = 0x10000000;
  syscall($SYS->{unshare}, $new_user) == 0 or $give_up->("unshare: $!");
  POSIX::close(fileno $tell);
  waitpid $writer, 0;
  if (my $status = $? >> 8) { $! = $status; $give_up->("map: $!") }
  # Entering the namespace granted all capabilities in it.
  give_up_capabilities($fail, $capabilities) if defined $capabilities;
}

# Applies mount rules below a root, or to the host's root for ''. Bind sources always come from the host.
sub arrange {
  my ($root, @given) = @_;
  my @rules;
  while (my ($kind, $path, $detail, $optional) = splice @given, 0, 4) {
    my $rule = { kind => $kind, path => $path, detail => $detail, optional => $optional };
    if ($kind =~ /^bind/) {
      next if $optional && !-e $detail;
      @$rule{qw(tree directory)} = (copy_tree($detail), -d $detail);
    }
    push @rules, $rule;
  }
  my $null = copy_tree('/dev/null');
  my $machine = $root eq '' ? undef : enter_root($root);
  # Paths below another rule's mount are prepared later, because that mount will replace their content.
  my @brought = map { $_->{path} } grep { $_->{tree} || $_->{kind} eq 'temporary' } @rules;
  prepare($_) for grep { !is_below($_->{path}, @brought) } @rules;
  my @read_only;
  for my $rule (@rules) {
    my ($kind, $path, $detail, $tree) = @$rule{qw(kind path detail tree)};
    if (!-e $path) {
      next if $rule->{optional} && !$tree;
      $tree || $kind eq 'temporary' or die "$path: $!\n";
      make_target($path, $rule->{directory} // 1);
    }
    if (my $change = $change{$kind}) { change($path, AND_BELOW, @$change) }
    # Not recursive, because mounts below may be read-only on the host too.
    elsif ($kind eq 'keep' && !$tree) { change($path, 0, 0, READ_ONLY) }
    elsif ($kind eq 'keep' || $kind eq 'bind') { place($tree, $path) }
    elsif ($kind eq 'bind-read-only') {
      set_attributes($tree, '', EMPTY_PATH | AND_BELOW, READ_ONLY, 0) or die "$path: $!\n";
      place($tree, $path);
    }
    elsif ($kind eq 'temporary') { push @read_only, mount_tmpfs($path, $detail) }
    elsif ($kind eq 'processes') { mount_kernel('proc', $path, $detail) }
    elsif ($kind eq 'queues') { mount_kernel('mqueue', $path, '') }
    elsif ($kind eq 'devices') { mount_private_devices() }
    elsif (-d $path) { push @read_only, mount_tmpfs($path, 'mode=000,nr_inodes=2,ro') }
    else { place(copy_of($null), $path) }
  }
  # Done last, because other mounts were created inside these.
  set_attributes(AT_FDCWD, $_, 0, READ_ONLY, 0) or die "$_: $!\n" for @read_only;
  leave_root($machine) if $machine;
}

# Changes the root, so that the kernel resolves symlinks inside it and none escapes, even if changed concurrently. The
# root is made a mount first, so that rules for `/` apply only to it.
sub enter_root {
  my ($root) = @_;
  place(copy_tree($root), $root);
  opendir(my $machine, '/') && chroot($root) && chdir('/') or die "$root: $!\n";
  return $machine;
}

sub leave_root {
  my ($machine) = @_;
  chdir($machine) && chroot('.') or die "chroot: $!\n";
}

# Runs before any mount changes, so that kept paths show their original content. As in systemd, missing mount points
# are created while their parent is still writable.
sub prepare {
  my ($rule) = @_;
  my ($kind, $path) = @$rule{qw(kind path)};
  if ($kind eq 'keep') { @$rule{qw(tree directory)} = (copy_tree($path), -d $path) if -e $path }
  elsif (($rule->{tree} || $kind eq 'temporary') && !-e $path) { make_target($path, $rule->{directory} // 1) }
}

sub is_below {
  my ($path, @others) = @_;
  return scalar grep { $path ne $_ && index($path, $_ eq '/' ? '/' : "$_/") == 0 } @others;
}

sub make_target {
  my ($path, $is_directory) = @_;
  my ($parent) = $path =~ m{^(.+)/};
  make_target($parent, 1) if defined $parent && !-e $parent;
  $is_directory ? mkdir $path, 0755 : make_file($path) or die "$path: $!\n";
}

# Uses POSIX::close (see close_others), because a mount with a file open for writing cannot become read-only.
sub make_file {
  my ($path) = @_;
  my $file = POSIX::open($path, POSIX::O_CREAT() | POSIX::O_EXCL() | POSIX::O_WRONLY(), 0644) // return 0;
  return POSIX::close($file);
}

# Returns a detached copy of the mounts at and below a path.
sub copy_tree {
  my ($path) = @_;
  my $tree = syscall $SYS->{open_tree}, AT_FDCWD, "$path", CLONE_RECURSIVE;
  die "$path: $!\n" if $tree < 0;
  return $tree;
}

sub copy_of {
  my ($tree) = @_;
  my $copy = syscall $SYS->{open_tree}, $tree, my $empty = '', CLONE_RECURSIVE | EMPTY_PATH;
  die "open_tree: $!\n" if $copy < 0;
  return $copy;
}

sub place {
  my ($tree, $path) = @_;
  my $from_empty_path_to_where_links_lead = 4 | 0x10;
  syscall($SYS->{move_mount}, $tree, my $empty = '', AT_FDCWD, "$path", $from_empty_path_to_where_links_lead) == 0
    or die "$path: $!\n";
}

sub set_attributes {
  my ($directory, $path, $flags, $set, $clear) = @_;
  my $attributes = pack 'Q4', $set, $clear, 0, 0;
  return 1 if syscall($SYS->{mount_setattr}, $directory, "$path", $flags, $attributes, 32) == 0;
  my $no_such_call = 38;
  return $! == $no_such_call ? die "$path: protecting a service's paths needs Linux 5.12\n" : 0;
}

# REACH: AND_BELOW, or 0 for that one mount.
sub change {
  my ($path, $reach, @attributes) = @_;
  return if set_attributes(AT_FDCWD, $path, $reach, @attributes);
  # The path is not a mount point, so make it one.
  my $tree = copy_tree($path);
  set_attributes($tree, '', EMPTY_PATH | $reach, @attributes) or die "$path: $!\n";
  place($tree, $path);
}

# Returns the path if it must become read-only.
sub mount_tmpfs {
  my ($path, $options) = @_;
  my $flags = MS_SPARSE;
  my @data;
  for (split /,/, $options) {
    if (my $bit = $mount_flag{$_}) { $flags |= $bit }
    elsif (my $not = $mount_flag{ $_ eq 'rw' ? 'ro' : "no$_" }) { $flags &= ~$not }
    else { push @data, $_ }
  }
  my ($type, $data) = ('tmpfs', join ',', @data);
  syscall($SYS->{mount}, $type, "$path", $type, $flags & ~READ_ONLY, $data) == 0 or die "tmpfs on $path: $!\n";
  return $flags & READ_ONLY ? $path : ();
}

sub mount_kernel {
  my ($type, $path, $options) = @_;
  my $no_exec = 8;
  syscall($SYS->{mount}, "$type", "$path", "$type", MS_SPARSE | $no_exec, "$options") == 0
    or die "$type on $path with $options: $!\n";
}

sub mount_private_devices {
  my %kept = map { ($_ => copy_tree("/dev/$_")) }
    grep { -e "/dev/$_" } qw(null zero full random urandom tty pts shm mqueue hugepages);
  my %is_directory = map { ($_ => -d "/dev/$_") } keys %kept;
  mount_tmpfs('/dev', 'mode=755');
  for my $name (keys %kept) {
    make_target("/dev/$name", $is_directory{$name});
    place($kept{$name}, "/dev/$name");
  }
  symlink '/proc/self/fd', '/dev/fd';
  symlink "/proc/self/fd/$_->[0]", "/dev/$_->[1]" for [0, 'stdin'], [1, 'stdout'], [2, 'stderr'];
  symlink 'pts/ptmx', '/dev/ptmx';
}

# Reduces the bounding set to the mask, for this process and its children.
sub give_up_capabilities {
  my ($fail, $mask) = @_;
  my $last = slurp('/proc/sys/kernel/cap_last_cap') // 40;
  for my $capability (grep { !($mask >> $_ & 1) } 0 .. $last) {
    # PR_CAPBSET_DROP
    syscall($SYS->{prctl}, 24, $capability, 0, 0, 0) == 0
      or $fail->('CAPABILITIES', 218, "capability $capability: $!");
  }
}

# Sets the ambient capabilities, which survive execve(2). Runs after the change of user, with PR_SET_KEEPCAPS on.
sub take_ambient {
  my ($fail, $mask) = @_;
  my ($header, @half) = (pack('L2', 0x20080522, 0), $mask & 0xffffffff, $mask >> 32);
  my $sets = pack 'L6', map { ($_) x 3 } @half;
  syscall($SYS->{capset}, $header, $sets) == 0 or $fail->('CAPABILITIES', 218, "capset: $!");
  for my $capability (grep { $mask >> $_ & 1 } 0 .. 63) {
    # PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE
    syscall($SYS->{prctl}, 47, 2, $capability, 0, 0) == 0
      or $fail->('CAPABILITIES', 218, "capability $capability: $!");
  }
}

sub refuse_new_privileges {
  my ($fail) = @_;
  # PR_SET_NO_NEW_PRIVS
  syscall($SYS->{prctl}, 38, 1, 0, 0, 0) == 0 or $fail->('NO_NEW_PRIVILEGES', 227, "prctl: $!");
}

# See keyctl(2). Missing kernel support or a full quota does not prevent the start.
sub join_keyring {
  my ($fail, $kind) = @_;
  my ($join, $link, $users, $sessions) = (1, 8, -4, -3);
  if (syscall($SYS->{keyctl}, $join, 0, 0, 0, 0) < 0) {
    $!{ENOSYS} || $!{EPERM} || $!{EACCES} || $!{EDQUOT} or $fail->('KEYRING', 237, "keyctl: $!");
  } elsif ($kind eq 'shared') {
    syscall($SYS->{keyctl}, $link, $users, $sessions, 0, 0) == 0 or $fail->('KEYRING', 237, "keyctl: $!");
  }
}

sub set_secure_bits {
  my ($fail, $bits) = @_;
  # PR_SET_SECUREBITS
  syscall($SYS->{prctl}, 28, $bits + 0, 0, 0, 0) == 0 or $fail->('SECUREBITS', 213, "prctl: $!");
}

# Installs BPF programs, given in hexadecimal. Afterwards, only execve(2) is certain to be allowed.
sub filter_calls {
  my ($fail, @programs) = @_;
  for my $program (map { pack 'H*', $_ } @programs) {
    my $filter = pack 'S x6 P', length($program) / 8, $program;
    my $set_mode_filter = 1;
    next if syscall($SYS->{seccomp}, $set_mode_filter, 0, $filter) == 0;
    # An unprivileged process may install a filter only with no_new_privs (seccomp(2)).
    refuse_new_privileges($fail) if $!{EACCES};
    syscall($SYS->{seccomp}, $set_mode_filter, 0, $filter) == 0 or $fail->('SECCOMP', 228, "seccomp: $!");
  }
}

1;
