# The few calls of the Docker Engine API that engine.pl makes, over a unix socket.
package Engine;
use strict;
use warnings;
use Socket qw(AF_UNIX SOCK_STREAM pack_sockaddr_un);
use parent 'Exporter';

our @EXPORT = qw(call connect_engine is_readable upgrade);

# The socket's path, and a function that is called every 0.1 s while a response is due. It may die.
our ($path, $waiting);

sub connect_engine {
  my $socket;
  socket($socket, AF_UNIX, SOCK_STREAM, 0) && connect($socket, pack_sockaddr_un($path))
    or die "cannot reach the Docker Engine at $path: $!\n";
  return $socket;
}

sub is_readable {
  my ($fd, $seconds) = @_;
  vec(my $set = '', $fd, 1) = 1;
  return select($set, undef, undef, $seconds) > 0;
}

# Returns the response's body. HTTP/1.0 keeps the engine from using chunks.
sub call {
  my ($request) = @_;
  my $socket = connect_engine();
  syswrite $socket, "$request HTTP/1.0\r\nHost: engine\r\nContent-Length: 0\r\n\r\n";
  read_head($socket);
  my $body = '';
  1 while receive($socket, \$body, 65536);
  return $body;
}

# Turns the connection into the stream of a process.
sub upgrade {
  my ($socket, $target, $json) = @_;
  syswrite $socket, "POST $target HTTP/1.1\r\nHost: engine\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"
    . "Content-Type: application/json\r\nContent-Length: ${\ length $json}\r\n\r\n$json";
  read_head($socket);
}

# Reads single bytes, because another process reads the stream that follows. Dies with the engine's error.
sub read_head {
  my ($socket) = @_;
  my $text = '';
  until ($text =~ /\r\n\r\n\z/) {
    receive($socket, \$text, 1) or die "the Docker Engine at $path closed the connection\n";
  }
  my ($status) = $text =~ m{^HTTP/\S+ (\d+)};
  return if $status < 300;
  receive($socket, \$text, 65536);
  my ($message) = $text =~ /"message":"((?:[^"\\]|\\.)*)"/;
  $message //= "the Docker Engine answered with status $status";
  $message =~ s/\\(?:u00(..)|(.))/defined $1 ? chr hex $1 : $2 eq 'n' ? ' ' : $2/ge;
  die "$message\n";
}

sub receive {
  my ($socket, $buffer, $size) = @_;
  $waiting->() until is_readable(fileno $socket, 0.1);
  return sysread $socket, $$buffer, $size, length $$buffer;
}

1;
