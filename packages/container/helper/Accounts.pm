# Dynamic users, which exist as long as their sandbox (systemd.exec(5), "DynamicUser="), and the removal of users' IPC
# objects ("RemoveIPC="). The UID range and locks are systemd's, so it and any number of helpers never collide.
package Accounts;
use strict;
use warnings;
use Fcntl qw(LOCK_EX LOCK_NB O_CREAT O_DIRECTORY O_NOFOLLOW O_RDONLY O_RDWR);
use System;
use parent 'Exporter';

our @EXPORT = qw(lend_account note_owner return_account);

use constant {
  FIRST     => 61184,
  LAST      => 65519,
  LOCKS     => '/run/systemd/dynamic-uid',
  FILES_MAX => 100_000,    # entries examined per shared memory directory, recursively
  DEPTH_MAX => 32,
};

# Returns the sandbox's UID, allocating it on first use. Tries the preferred UIDs, then one derived from the name, so
# that a service usually gets its previous UID. Returns nothing if all are taken.
sub lend_account {
  my ($box, $name, @preferred) = @_;
  return $box->{account}{uid} if $box->{account};
  mkdir $_, 0755 for '/run/systemd', LOCKS;
  my ($count, $hash) = (LAST - FIRST + 1, 0);
  $hash = ($hash * 31 + $_) % $count for unpack 'C*', $name;
  for my $uid (@preferred, map { FIRST + ($hash + $_) % $count } 0 .. $count - 1) {
    next if $uid < FIRST || $uid > LAST || getpwuid $uid || getgrgid $uid;
    my $lock = take_lock($uid) or next;
    syswrite $lock, $name;
    $box->{account} = { uid => $uid, lock => $lock };
    return $uid;
  }
  return;
}

sub take_lock {
  my ($uid) = @_;
  my $path = LOCKS . "/$uid";
  sysopen(my $lock, $path, O_RDWR | O_CREAT, 0600) or return;
  flock $lock, LOCK_EX | LOCK_NB or return;
  # Its last owner may have unlinked the file meanwhile, which makes the lock meaningless.
  my ($held, $named) = map { (stat $_)[1] } $lock, $path;
  return defined $named && $held == $named ? $lock : undef;
}

# Records the user and group of a sandbox's process, by name or number, and whether RemoveIPC= is set. Either may be
# undefined.
sub note_owner {
  my ($box, $user, $group, $removes_ipc) = @_;
  $box->{owners}{ join ':', $user // '', $group // '' } ||= $removes_ipc if defined $user || defined $group;
}

# Releases the accounts of a removed sandbox. @others are the remaining sandboxes.
sub return_account {
  my ($box, @others) = @_;
  leave_owners($box, @others);
  my $account = delete $box->{account} or return;
  # These objects would otherwise belong to the UID's next owner.
  clear_memory($_, $account->{uid}) for qw(uid gid);
  unlink LOCKS . "/$account->{uid}";
  close $account->{lock};
}

# Users and groups, such as "uid 1000", whose IPC objects are removed once no sandbox uses them.
my %to_clear;

sub leave_owners {
  my ($box, @others) = @_;
  my $owners = delete $box->{owners} or return;
  # Look names up only if needed: there may be many, in a remote directory service.
  $to_clear{$_} = 1 for map { numbers_of($_) } grep { $owners->{$_} } keys %$owners;
  return unless %to_clear;
  my %is_used = map { $_ => 1 } map { numbers_of($_) } map { keys %{ $_->{owners} // {} } } @others;
  for my $owner (grep { !$is_used{$_} } keys %to_clear) {
    delete $to_clear{$owner};
    clear_memory(split / /, $owner);
  }
}

# Resolves "user:group" to IDs. Skips root, whose objects are kept, and unknown users, who never ran.
sub numbers_of {
  my ($user, $group) = split /:/, $_[0], 2;
  my @entry = $user =~ /^\d+$/ ? getpwuid $user : $user ne '' ? getpwnam $user : ();
  # As in Child.pm, a bare number needs no entry.
  my ($uid, $gid) = @entry ? @entry[2, 3] : $user =~ /^\d+$/ ? ($user) x 2 : (0, 0);
  $gid = $group =~ /^\d+$/ ? $group : getgrnam $group if $group ne '';
  return map { "$_->[0] $_->[1]" } grep { $_->[1] } [uid => $uid], [gid => $gid];
}

# KIND: uid or gid.
sub clear_memory {
  my ($kind, $id) = @_;
  # The dot is needed because on some machines these are symlinks.
  for my $directory ('/dev/shm/.', '/dev/mqueue/.') {
    remove_files($kind eq 'uid' ? 4 : 5, $id, $directory, \(my $left = FILES_MAX), DEPTH_MAX);
  }
  remove_ipc($kind, $id, 'shm', sub { shmctl $_[0], 0, 0 });
  remove_ipc($kind, $id, 'sem', sub { semctl $_[0], 0, 0, 0 });
  remove_ipc($kind, $id, 'msg', sub { msgctl $_[0], 0, 0 });
}

# COLUMN is the owner's index in lstat's result. Other users may replace any entry with a symlink meanwhile, so each
# directory is opened with O_NOFOLLOW and its entries are accessed through the descriptor. LEFT and DEPTH bound the
# work that a user can cause.
sub remove_files {
  my ($column, $id, $directory, $left, $depth) = @_;
  sysopen(my $opened, $directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW) or return;
  my $inside = '/proc/self/fd/' . fileno $opened;
  opendir(my $handle, $inside) or return;
  while (defined(my $name = readdir $handle)) {
    next if $name =~ /^\.\.?$/;
    return if --$$left < 0;
    my $path = "$inside/$name";
    my $owner = (lstat $path)[$column] // next;
    my $is_directory = -d _;
    remove_files($column, $id, $path, $left, $depth - 1) if $is_directory && $depth > 0;
    next unless $owner == $id;
    $is_directory ? rmdir $path : unlink $path;
  }
}

# The tables in /proc have a header row, and the ID in the second column. Attached shared memory is kept.
sub remove_ipc {
  my ($kind, $id, $table, $remove) = @_;
  my ($head, @rows) = map { [split] } split /\n/, slurp("/proc/sysvipc/$table") // return;
  my %column = map { $head->[$_] => $_ } 0 .. $#$head;
  for my $row (@rows) {
    next if $column{nattch} && $row->[ $column{nattch} ] > 0;
    $remove->($row->[1]) if $row->[ $column{$kind} ] == $id;
  }
}

1;
