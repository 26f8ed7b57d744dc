#!/usr/bin/perl
# The file system calls that Node.js lacks. Needs only perl-base. See src/system/syscalls.ts.
#
# Standard input is a list of commands and standard output a list of results. Both are sequences of
# fields, each a 32-bit big-endian length and that many bytes. On failure the script prints
# "ERRNO CALL PATH" to standard error and exits with status 1.
use strict;
use warnings;
no warnings 'recursion';
use Errno ();
use Fcntl qw(O_RDONLY O_DIRECTORY O_NOFOLLOW LOCK_EX LOCK_NB);

use constant { AT_FDCWD => -100, AT_SYMLINK_NOFOLLOW => 0x100, XATTR_MAX => 65536, PATH_MAX => 4096 };

my %generic = (mknodat => 33, lsetxattr => 6, lgetxattr => 9, llistxattr => 12, utimensat => 88, syncfs => 267);
my %numbers = (
  x64 => { mknodat => 259, lsetxattr => 189, lgetxattr => 192, llistxattr => 195, utimensat => 280, syncfs => 306 },
  arm64 => \%generic,
  riscv64 => \%generic,
);

sub fail {
  print STDERR join ' ', $! + 0, @_;
  exit 1;
}

# Passes @_ itself, because the kernel writes to the caller's buffer.
sub call {
  my $name = shift;
  my $number = $numbers{ $ARGV[0] }{$name};
  return syscall($number, @_) if defined $number;
  $! = Errno::ENOSYS;
  fail($name, $ARGV[0]);
}

my $buffer = "\0" x XATTR_MAX;

# Returns names and values in turn.
sub read_xattrs {
  my ($path) = @_;
  my $length = call('llistxattr', "$path", 0, 0);
  $length = call('llistxattr', "$path", $buffer, XATTR_MAX) if $length > 0;
  return () if $length < 0 && ($!{ENOTSUP} || $!{ENOENT});
  fail('llistxattr', $path) if $length < 0;
  return map {
    my $size = call('lgetxattr', "$path", "$_", $buffer, XATTR_MAX);
    fail('lgetxattr', $path) if $size < 0 && !$!{ENODATA} && !$!{ENOENT};
    $size < 0 ? () : ($_, substr $buffer, 0, $size);
  } split /\0/, substr $buffer, 0, $length;
}

# Like other runtimes, skips attributes that the file system or the file type cannot hold.
sub set_xattr {
  my ($path, $name, $value) = @_;
  return if call('lsetxattr', "$path", "$name", "$value", length $value, 0) == 0;
  fail('lsetxattr', $path) unless $!{ENOTSUP} || ($!{EPERM} && $name =~ /^user\./);
}

sub print_xattrs {
  my ($path, $label) = @_;
  my @xattrs = read_xattrs($path);
  print pack '(N/a*)*', $label, splice @xattrs, 0, 2 while @xattrs;
}

# Descends by descriptor, so a directory that is swapped for a symbolic link is not followed.
sub scan {
  my ($directory, $prefix) = @_;
  chdir $directory or fail('chdir', $prefix);
  opendir my $listing, '.' or return;
  my @names = grep { $_ ne '.' && $_ ne '..' } readdir $listing;
  closedir $listing;
  for my $name (@names) {
    print_xattrs($name, "$prefix$name");
    next if length $prefix > PATH_MAX || !lstat $name || !-d _;
    sysopen my $child, $name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW or next;
    scan($child, "$prefix$name/");
    chdir $directory or fail('chdir', $prefix);
  }
}

sub open_directory {
  sysopen my $directory, $_[0], O_RDONLY | O_DIRECTORY or fail('open', $_[0]);
  return $directory;
}

my %commands = (
  mknod => sub {
    my ($path, $mode, $uid, $gid, $device) = @_;
    call('mknodat', AT_FDCWD, "$path", $mode + 0, $device + 0) == 0 or fail('mknod', $path);
    chown $uid, $gid, $path or fail('chown', $path);
    chmod $mode & 07777, $path or fail('chmod', $path);
  },
  link => sub { link $_[1], $_[0] or fail('link', $_[0]) },
  setxattr => \&set_xattr,
  copyxattrs => sub {
    my @xattrs = read_xattrs($_[1]);
    set_xattr($_[0], splice @xattrs, 0, 2) while @xattrs;
  },
  utimes => sub {
    my ($path, @time) = @_;
    my $times = pack 'q4', @time, @time;
    call('utimensat', AT_FDCWD, "$path", $times, AT_SYMLINK_NOFOLLOW) == 0 or fail('utimensat', $path);
  },
  getxattrs => sub { print_xattrs($_[0], $_[0]) },
  scanxattrs => sub { scan(open_directory($_[0]), '') },
  syncfs => sub {
    my $directory = open_directory($_[0]);
    call('syncfs', fileno $directory) == 0 or fail('syncfs', $_[0]);
  },
  # The lock belongs to the caller's open file, so it outlives this process.
  flock => sub {
    open my $file, '+<&=', 3 or fail('flock', $_[0]);
    for (my $tries = 20 * $_[1]; !flock $file, LOCK_EX | LOCK_NB; $tries--) {
      fail('flock', $_[0]) if $tries <= 0 || !$!{EAGAIN};
      select undef, undef, undef, 0.05;
    }
  },
);

binmode STDIN;
binmode STDOUT;
while (read(STDIN, my $prefix, 4) == 4) {
  my $length = unpack 'N', $prefix;
  read(STDIN, my $command, $length) == $length or exit 1;
  my ($name, @arguments) = unpack '(N/a*)*', $command;
  $commands{$name}->(@arguments);
}
