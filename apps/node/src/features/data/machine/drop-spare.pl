# Usage: ARCHITECTURE TIME PATH COPY. Deletes the files at PATH that COPY provably has too, and leaves all others.
# Unless TIME is 0, COPY is a btrfs snapshot of PATH from after that time, in seconds since the epoch.
#
# A file that is open for writing may still change, so it stays. The kernel grants a read lease only if no
# process has the file open or mapped for writing, and reports the next one that tries. Any doubt or error
# keeps the file. Directories are entered by descriptor, so a symbolic link leads nowhere.

use strict;
use warnings;
no warnings 'recursion';
use Errno ();
use Fcntl qw(O_RDONLY O_DIRECTORY O_NOFOLLOW O_NONBLOCK F_RDLCK S_ISDIR S_ISLNK S_ISREG);

use constant { F_SETLEASE => 1024, F_GETLEASE => 1025, XATTR_MAX => 65536, CHUNK => 1 << 20 };
use constant { DEV => 0, INO => 1, MODE => 2, UID => 4, GID => 5, RDEV => 6, SIZE => 7, MTIME => 9, CTIME => 10 };

my ($architecture, $snapshot_after, $root, $root_copy) = @ARGV;
my %generic = (fgetxattr => 10, flistxattr => 13);
my %numbers = (x64 => { fgetxattr => 193, flistxattr => 196 }, arm64 => \%generic, riscv64 => \%generic);
my $calls = $numbers{$architecture} or exit 0;
my $buffer = "\0" x XATTR_MAX;

# The end of a lease is announced with this signal.
$SIG{IO} = 'IGNORE';

sub open_path {
  my ($path, $flags) = @_;
  sysopen my $handle, $path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | $flags or return undef;
  return $handle;
}

sub agree {
  my ($one, $other, @fields) = @_;
  return "@$one[@fields]" eq "@$other[@fields]";
}

# Returns all extended attributes as one string, or undef after an error.
sub xattrs_of {
  my $descriptor = fileno $_[0];
  my $length = syscall $calls->{flistxattr}, $descriptor, $buffer, XATTR_MAX;
  return $!{ENOTSUP} ? '' : undef if $length < 0;
  my $all = '';
  for my $name (sort split /\0/, substr $buffer, 0, $length) {
    my $size = syscall $calls->{fgetxattr}, $descriptor, "$name", $buffer, XATTR_MAX;
    return undef if $size < 0;
    $all .= pack '(N/a*)2', $name, substr $buffer, 0, $size;
  }
  return $all;
}

sub have_same_content {
  my ($file, $copy) = @_;
  my ($own, $other) = (xattrs_of($file), xattrs_of($copy));
  return 0 if !defined $own || !defined $other || $own ne $other;
  while (1) {
    my $length = sysread $file, $own, CHUNK;
    return 0 if !defined $length || !defined sysread $copy, $other, CHUNK;
    return 0 if $own ne $other;
    return 1 if $length == 0;
  }
}

sub drop_file {
  my ($path, $path_of_copy) = @_;
  my $file = open_path($path, 0) or return;
  my $copy = open_path($path_of_copy, 0) or return;
  fcntl $file, F_SETLEASE, F_RDLCK or return;

  my @own = stat $file;
  my @other = stat $copy;
  if (!agree(\@own, \@other, DEV, INO)) {
    return if !agree(\@own, \@other, MODE, UID, GID, SIZE, MTIME);
    # A snapshot keeps the numbers and times of inodes, and any later change would have set a later time.
    my $is_untouched = $own[CTIME] < $snapshot_after && agree(\@own, \@other, INO, CTIME);
    return if !$is_untouched && !have_same_content($file, $copy);
  }

  # The comparison takes time. The name must still lead to this file, and no writer may be waiting for it.
  my @now = lstat $path or return;
  my $lease = fcntl $file, F_GETLEASE, 0 or return;
  unlink $path if $lease == F_RDLCK && agree(\@own, \@now, DEV, INO);
}

sub drop_directory {
  my ($path, $path_of_copy, $device) = @_;
  my $directory = open_path($path, O_DIRECTORY) or return;
  my $copy = open_path($path_of_copy, O_DIRECTORY) or return;
  my ($own, $other) = map { '/proc/self/fd/' . fileno $_ } $directory, $copy;
  opendir my $listing, $own or return;
  # The user was told that the files of an earlier restore are kept, so they must outlive the copy.
  my @names = grep { $_ ne '.' && $_ ne '..' && !/\.before-restore-/ } readdir $listing;
  closedir $listing;
  drop("$own/$_", "$other/$_", $device) for @names;
  rmdir $path;
}

sub drop {
  my ($path, $path_of_copy, $device) = @_;
  my @own = lstat $path or return;
  my @other = lstat $path_of_copy or return;
  if (S_ISDIR($own[MODE])) {
    drop_directory($path, $path_of_copy, $device) if $own[DEV] == $device;
  } elsif (S_ISREG($own[MODE])) {
    drop_file($path, $path_of_copy) if S_ISREG($other[MODE]);
  } elsif (agree(\@own, \@other, MODE, RDEV)) {
    unlink $path if !S_ISLNK($own[MODE]) || readlink($path) eq readlink($path_of_copy);
  }
}

my @top = lstat $root or exit 0;
drop($root, $root_copy, $top[DEV]);
