# sd_notify(3) sockets.
package Notify;
use strict;
use warnings;
use Socket qw(AF_UNIX SOCK_DGRAM SOL_SOCKET pack_sockaddr_un);
use System;
use parent 'Exporter';

our @EXPORT = qw(open_notify receive_notify);

use constant {
  DATAGRAM_MAX    => 4096,    # as in systemd; longer messages are truncated
  SO_PASSCRED     => 16,
  SCM_RIGHTS      => 1,
  SCM_CREDENTIALS => 2,
  FLAGS           => 0x40 | 0x40000000,    # MSG_DONTWAIT, MSG_CMSG_CLOEXEC
  CONTROL_MAX     => 32 + 16 + 4 * 254,    # credentials, and as many descriptors as the kernel takes
};

# Returns a socket bound in its own directory. On failure, returns nothing and sets $!.
sub open_notify {
  my ($path) = @_;
  my ($directory) = $path =~ m{^(.*)/};
  unlink $path;
  rmdir $directory;
  mkdir $directory, 0700 or return;
  socket(my $socket, AF_UNIX, SOCK_DGRAM, 0) or return;
  bind($socket, pack_sockaddr_un($path)) or return;
  # The directory's permissions control who may send.
  chmod 0666, $path or return;
  setsockopt($socket, SOL_SOCKET, SO_PASSCRED, 1);
  return $socket;
}

# Calls recvmsg(2) directly, to get the sender's pid (SCM_CREDENTIALS) and descriptors (SCM_RIGHTS). Returns the pid
# (0 if unknown), the data and the descriptor numbers, or nothing if no message is pending.
sub receive_notify {
  my ($socket) = @_;
  my ($data, $control) = ('', '');
  vec($data, DATAGRAM_MAX - 1, 8) = 0;
  vec($control, CONTROL_MAX - 1, 8) = 0;
  my $vector = pack 'PQ', $data, DATAGRAM_MAX;
  my $message = pack 'Q2 P Q P Q Q', 0, 0, $vector, 1, $control, CONTROL_MAX, 0;
  my $length = syscall $SYS->{recvmsg}, fileno $socket, $message, FLAGS;
  return if $length < 0;
  my ($pid, @descriptors) = (0);
  my $left = substr $control, 0, unpack 'x40 Q', $message;
  while (length $left >= 16) {
    my ($size, $level, $type) = unpack 'Q l l', $left;
    my $value = substr $left, 16, $size - 16;
    if ($level == SOL_SOCKET && $type == SCM_CREDENTIALS) { $pid = unpack 'l', $value }
    elsif ($level == SOL_SOCKET && $type == SCM_RIGHTS) { @descriptors = unpack 'l*', $value }
    my $padded = $size + 7 & ~7;
    $left = $padded < length $left ? substr $left, $padded : '';
  }
  return ($pid, substr($data, 0, $length), @descriptors);
}

1;
