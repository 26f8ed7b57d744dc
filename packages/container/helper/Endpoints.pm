# Opens the endpoints of socket units (systemd.socket(5)): sockets, FIFOs, special files and message queues.
package Endpoints;
use strict;
use warnings;
use Fcntl qw(F_SETFL O_CREAT O_NOCTTY O_NOFOLLOW O_NONBLOCK O_RDONLY O_RDWR);
use POSIX ();
use Socket qw(
  AF_INET AF_INET6 AF_UNIX SOCK_DGRAM SOCK_RAW SOCK_SEQPACKET SOCK_STREAM SOL_SOCKET
  SO_ACCEPTCONN SO_REUSEADDR inet_pton pack_sockaddr_in pack_sockaddr_in6 pack_sockaddr_un
);
use System;
use parent 'Exporter';

our @EXPORT = qw(AF_VSOCK flush_endpoint open_endpoint set_connection_options);

use constant {
  AF_NETLINK    => 16,
  AF_VSOCK      => 40,
  CLOSE_ON_EXEC => 02000000,
  CLONE_NEWNET  => 0x40000000,
  FLUSHES_MAX   => 1024,
  # Without these options a socket would be more exposed than intended. They apply only to binding.
  NEEDED        => qr/^(?:SO_BINDTODEVICE|IPV6_V6ONLY) /,
};

my %domain = (unix => AF_UNIX, inet => AF_INET, inet6 => AF_INET6, vsock => AF_VSOCK, netlink => AF_NETLINK);
my %type = (stream => SOCK_STREAM, datagram => SOCK_DGRAM, seqpacket => SOCK_SEQPACKET);
my %open = (fifo => \&open_fifo, special => \&open_special, queue => \&open_queue);

# Takes the settings of `listen` (Conversation.pm). Returns the handle, then the options that the kernel rejected,
# with reasons. Dies if the endpoint cannot be opened.
sub open_endpoint {
  my ($spec) = @_;
  my $open = $open{ $spec->{type} } // \&open_socket;
  return defined $spec->{namespace} ? in_network($spec->{namespace}, $open, $spec) : $open->($spec);
}

# Opens an endpoint in a network namespace. A socket stays in the namespace in which it was created.
sub in_network {
  my ($path, $open, $spec) = @_;
  open(my $own, '<', '/proc/self/ns/net') or die "/proc/self/ns/net: $!\n";
  open(my $other, '<', $path) or die "$path: $!\n";
  syscall($SYS->{setns}, fileno $other, CLONE_NEWNET) == 0 or die "$path: $!\n";
  my @opened = eval { $open->($spec) };
  my $error = $@;
  # Exit on failure, because everything opened later would be in that namespace too.
  syscall($SYS->{setns}, fileno $own, CLONE_NEWNET) == 0 or POSIX::_exit(1);
  die $error if $error;
  return @opened;
}

sub open_fifo {
  my ($spec) = @_;
  my ($path, $mode) = @$spec{qw(host mode)};
  POSIX::mkfifo($path, $mode) or $!{EEXIST} or die "$path: $!\n";
  sysopen(my $handle, $path, O_RDWR | O_NOFOLLOW | O_NONBLOCK) or die "$path: $!\n";
  -p $handle or die "$path exists and is not a FIFO\n";
  chmod $mode, $handle or die "$path: $!\n";
  return ($handle, set_options($handle, @{ $spec->{option} // [] }));
}

# Opens an existing character device, or a file in /proc or /sys.
sub open_special {
  my ($spec) = @_;
  my $path = $spec->{host};
  my $access = $spec->{writable} ? O_RDWR : O_RDONLY;
  sysopen(my $handle, $path, $access | O_NOCTTY | O_NOFOLLOW | O_NONBLOCK) or die "$path: $!\n";
  -f $handle || -c _ or die "$path is not a special file\n";
  return $handle;
}

# The kernel takes the name without its slash.
sub open_queue {
  my ($spec) = @_;
  my ($path, $mode) = @$spec{qw(host mode)};
  my $name = $path =~ s{^/}{}r;
  my $size = $spec->{queue} ? pack 'q8', 0, split / /, $spec->{queue} : 0;
  my $fd = with_mode($mode, sub {
    syscall $SYS->{mq_open}, $name, O_RDONLY | O_CREAT | O_NONBLOCK | CLOSE_ON_EXEC, $mode + 0, $size;
  });
  $fd >= 0 && open(my $handle, '<&=', $fd) or die "$path: $!\n";
  return $handle;
}

sub open_socket {
  my ($spec) = @_;
  my ($family, $host) = @$spec{qw(family host)};
  my $type = $family eq 'netlink' ? SOCK_RAW : $type{ $spec->{type} };
  my $address = address_of($spec);
  socket(my $handle, $domain{$family}, $type, $spec->{protocol} // 0) or die "socket: $!\n";
  setsockopt $handle, SOL_SOCKET, SO_REUSEADDR, 1;
  my @refused = set_options($handle, @{ $spec->{option} // [] });
  # Like systemd, unlink an old socket of this name without checking for a listener.
  my $is_file = $family eq 'unix' && $host =~ m{^/};
  unlink $host if $is_file;
  with_mode($spec->{mode}, sub { bind $handle, $address }) or die "bind: $!\n";
  $type == SOCK_STREAM || $type == SOCK_SEQPACKET and (listen $handle, $spec->{backlog} or die "listen: $!\n");
  # Notifies watchers of the file that the socket is now listening.
  utime undef, undef, $host if $is_file;
  return ($handle, @refused);
}

sub address_of {
  my ($spec) = @_;
  my ($family, $host, $port) = @$spec{qw(family host port)};
  return pack_sockaddr_un($host =~ /^@(.*)/s ? "\0$1" : $host) if $family eq 'unix';
  return pack 'S S L L C x3', AF_VSOCK, 0, $port, $host, 0 if $family eq 'vsock';
  return pack 'S S L L', AF_NETLINK, 0, 0, $port if $family eq 'netlink';
  my ($plain, $device) = split /%/, $host;
  my $ip = inet_pton($domain{$family}, $plain) or die "$host is not a valid address\n";
  return $family eq 'inet' ? pack_sockaddr_in($port, $ip) : pack_sockaddr_in6($port, $ip, interface_index($device));
}

sub interface_index {
  my ($name) = @_;
  return $name // 0 if ($name // '') =~ /^\d*$/;
  return (slurp("/sys/class/net/$name/ifindex") // die "network interface $name not found\n") + 0;
}

# Creates a file with exactly this mode. int() is needed because Perl complements a string character by character.
sub with_mode {
  my ($mode, $make) = @_;
  my $umask = umask(~int($mode) & 0777);
  my $made = $make->();
  my $error = $!;
  umask $umask;
  $! = $error;
  return $made;
}

# Each option is NAME LEVEL NUMBER VALUE, with LEVEL fcntl for a FIFO. Returns the rejected ones, with reasons.
sub set_options {
  my ($handle, @options) = @_;
  my @refused;
  for my $option (@options) {
    my ($name, $level, $number, $value) = split / /, $option, 4;
    my $packed = $value =~ /^-?\d+$/ ? pack 'i', $value : "$value\0";
    next if $level eq 'fcntl' ? fcntl $handle, $number, $value + 0 : setsockopt $handle, $level, $number, $packed;
    push @refused, "$name: $!";
    die "$refused[-1]\n" if $option =~ NEEDED;
  }
  return @refused;
}

# A connection inherits most options. Errors are ignored, because they were reported for the listener.
sub set_connection_options {
  my ($connection, @options) = @_;
  set_options($connection, grep { $_ !~ NEEDED } @options);
}

# Drops pending connections or data.
sub flush_endpoint {
  my ($handle) = @_;
  nonblock($handle);
  my $accepts = getsockopt $handle, SOL_SOCKET, SO_ACCEPTCONN;
  my $take = $accepts && unpack('i', $accepts) ? sub { accept my $gone, $handle } : sub { sysread $handle, my $gone, 65536 };
  for (1 .. FLUSHES_MAX) { defined $take->() or last }
}

1;
