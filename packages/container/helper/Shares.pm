package Shares;
# The steps of container.pl that touch a file server. They run in the process that becomes the container,
# so a server that hangs holds up only that start.
use strict;
use warnings;
use Errno qw(EACCES ECONNREFUSED EINVAL ENODEV ENOENT);
use Socket qw(AF_INET NI_NUMERICHOST NIx_NOSERV SOCK_STREAM getaddrinfo getnameinfo);

my %HINT = (
  EACCES()       => "check the user and password, or the server's list of clients",
  ECONNREFUSED() => 'check that the server runs; NFS 3 also needs the option nolock, or a running rpc-statd (nfs-common)',
  EINVAL()       => "check device and the options; dmesg shows the kernel's reason",
  ENODEV()       => "this machine's kernel lacks the file system, or kmod is not installed",
  ENOENT()       => 'check the path in device',
);

# No message has the options, because they may hold a password.
sub mount_share {
  my ($target, $type, $device, $flags, $server, $options_file) = @_;
  open(my $file, '<', $options_file) or die "cannot read $options_file: $!\n";
  my $options = do { local $/ = undef; <$file> } // '';
  unlink $options_file;
  my $what = "cannot mount the $type share $device";
  $options = join ',', 'addr=' . address_of($server, $what), $options || () if $server ne '';
  mkdir $target;
  return if main::call('mount', $device, $target, $type, $flags + 0, $options) == 0;
  my ($reason, $hint) = ("$!", $HINT{ $! + 0 });
  die "$what: $reason" . ($hint ? "; hint: $hint" : '') . "\n";
}

# Prefers IPv4, as Docker does.
sub address_of {
  my ($server, $what) = @_;
  my ($error, @found) = getaddrinfo($server, '', { socktype => SOCK_STREAM });
  die "$what: cannot resolve $server: $error\n" if $error;
  my ($first) = ((grep { $_->{family} == AF_INET } @found), @found);
  return (getnameinfo($first->{addr}, NI_NUMERICHOST, NIx_NOSERV))[1];
}

sub populate {
  my ($content, $share, $device) = @_;
  opendir(my $directory, $share) or return;
  while (defined(my $name = readdir $directory)) {
    return if $name ne '.' && $name ne '..';
  }
  system('cp', '-a', '--', "$content/.", $share) == 0 && system('sync', '-f', $share) == 0
    or die "cannot copy the image's files to the empty share $device; hint: set nocopy on the mount\n";
}

# As seen from $root, a link cannot lead to the host's files.
sub check_directory {
  my ($root, $path) = @_;
  my $pid = fork // die "fork: $!\n";
  main::call('exit_group', chroot($root) && chdir($path) ? 0 : 1) if $pid == 0;
  waitpid $pid, 0;
  die "$path is not a directory in the container\n" if $?;
}

1;
