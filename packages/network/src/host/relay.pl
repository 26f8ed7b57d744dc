# Serves a container's ports on the host's IPv6 addresses, which NAT cannot lead to an IPv4 address. It takes
# the numbers of sendmsg(2), recvmsg(2) and splice(2), the container's link and address, and then one
# PROTOCOL,IP,HOST-PORT,CONTAINER-PORT,COUNT for each range. It returns once it listens, and continues in the
# background until the link is gone, so it needs no daemon.
#
# It is Perl because each container with ports has one, and Node would need many times the memory.
# Node also cannot answer a datagram from the address that it was sent to.

use strict;
use warnings;
use Socket qw(:DEFAULT AF_INET6 IPPROTO_IPV6 IPPROTO_TCP IPV6_V6ONLY TCP_NODELAY inet_pton pack_sockaddr_in6);
use Errno qw(EAGAIN EADDRINUSE EAFNOSUPPORT);

my ($sendmsg, $recvmsg, $splice) = map { 0 + $_ } splice @ARGV, 0, 3;
my ($NETLINK, $LINKS, $INDEX_OF, $PACKET_INFO, $NONBLOCK, $SET_FLAGS, $NOBODY) = (16, 1, 0x8933, 49, 0x800, 4, 65534);
my ($CHUNK, $SOCKETS_MAX, $FLOWS_MAX, $FLOW_SECONDS) = (65536, 49152, 4096, 90);
my ($SET_PIPE_SIZE, $SPLICE_NONBLOCK, $PIPE_BYTES, $PIPES_MAX) = (1031, 2, 1 << 20, 8);
my $MESSAGE = 'P L x![P] P L! P L! i x![P]';
my ($link, $container, @ranges) = @ARGV;
my (%ends, %flows, @flows_by_age);
my ($pipes_in_use, $spare_pipe) = (0);
my ($readers, $writers, $swept) = ('', '', time);

my $events;
socket($events, $NETLINK, SOCK_RAW | $NONBLOCK, 0) && bind($events, pack 'S x6 L', $NETLINK, $LINKS)
  or die "netlink: $!\n";
my $index = link_index() or die "$link does not exist\n";
listen_on(split /,/) for @ranges;
exit if !%ends;
add({ socket => $events, read => \&check_link });
# /proc/net/unix shows this name for as long as the relay runs.
my $mark;
socket($mark, AF_UNIX, SOCK_STREAM, 0) && bind($mark, pack 'S x a*', AF_UNIX, "flotilla-relay/$container/$$")
  or die "cannot create a socket: $!\n";

exit if fork // die "fork: $!\n";
$0 = "flotilla-relay $container";
setpgrp;
chdir '/';
$SIG{$_} = 'IGNORE' for qw(HUP PIPE);
open STDIN, '<', '/dev/null';
open STDOUT, '>', '/dev/null';
open STDERR, '>', '/dev/null';
($(, $)) = ($NOBODY, "$NOBODY $NOBODY");
($<, $>) = ($NOBODY, $NOBODY);

while (1) {
  next if select(my $readable = $readers, my $writable = $writers, undef, %flows ? $FLOW_SECONDS : undef) < 0;
  my @writable = ends_in($writable);
  my @readable = ends_in($readable);
  $_->{socket} and flush($_) for @writable;
  $_->{socket} and $_->{read}->($_) for @readable;
  expire_flows() if time - $swept >= 10;
}

sub ends_in {
  my ($bits, $at, @found) = (unpack('b*', $_[0]), -1);
  push @found, $ends{$at} while ($at = index $bits, '1', $at + 1) >= 0;
  return @found;
}

sub add {
  my ($end) = @_;
  vec($readers, fileno $end->{socket}, 1) = 1;
  return $ends{fileno $end->{socket}} = $end;
}

sub remove {
  my $socket = delete $_[0]{socket} or return;
  vec($_, fileno $socket, 1) = 0 for $readers, $writers;
  delete $ends{fileno $socket};
  delete $_[0]{other};
  close $socket;
  # All pipes of a user count against one limit, so an idle relay keeps none.
  $pipes_in_use-- if delete $_[0]{pipe};
  undef $spare_pipe if $_[0]{is_bulk};
}

sub link_index {
  my $request = pack 'a40', $link;
  return ioctl($events, $INDEX_OF, $request) ? unpack 'x16 L', $request : 0;
}

sub check_link {
  1 while defined recv $events, my $ignored, 1, 0;
  exit if link_index() != $index;
}

sub listen_on {
  my ($protocol, $ip, $host, $target, $count) = @_;
  my $is_tcp = $protocol eq 'tcp';
  for my $offset (0 .. $count - 1) {
    my ($port, $socket) = ($host + $offset);
    my $fail = sub { die "cannot publish port [$ip]:$port/$protocol: $!\n" };
    if (!socket $socket, AF_INET6, ($is_tcp ? SOCK_STREAM : SOCK_DGRAM) | $NONBLOCK, 0) {
      return if $! == EAFNOSUPPORT && $ip eq '::';
      $fail->();
    }
    setsockopt $socket, IPPROTO_IPV6, IPV6_V6ONLY, 1;
    $is_tcp ? setsockopt $socket, SOL_SOCKET, SO_REUSEADDR, 1 : setsockopt $socket, IPPROTO_IPV6, $PACKET_INFO, 1;
    # The relay of the port's previous container may still be exiting.
    for (my $attempts = 30; !bind $socket, pack_sockaddr_in6($port, inet_pton(AF_INET6, $ip)); ) {
      $fail->() if $! != EADDRINUSE || !$attempts--;
      select undef, undef, undef, 0.1;
    }
    !$is_tcp or listen $socket, 4096 or $fail->();
    my $to = pack_sockaddr_in($target + $offset, inet_aton $container);
    add({ socket => $socket, to => $to, read => $is_tcp ? \&accept_client : \&forward_datagram });
  }
}

sub dial {
  my ($listener, $type, $socket) = @_;
  return if keys %ends >= $SOCKETS_MAX || !socket $socket, AF_INET, $type | $NONBLOCK, 0;
  connect $socket, $listener->{to};
  return $socket;
}

sub accept_client {
  my ($listener, $client) = @_;
  # Without a free descriptor the listener stays readable.
  accept $client, $listener->{socket} or return $! == EAGAIN || select undef, undef, undef, 0.01;
  my $server = dial($listener, SOCK_STREAM) or return;
  fcntl $client, $SET_FLAGS, $NONBLOCK;
  my @pair = map { add({ socket => $_, unsent => '', read => \&copy }) } $client, $server;
  ($pair[0]{other}, $pair[1]{other}) = reverse @pair;
  for my $socket ($client, $server) {
    setsockopt $socket, IPPROTO_TCP, TCP_NODELAY, 1;
    setsockopt $socket, SOL_SOCKET, SO_KEEPALIVE, 1;
  }
}

sub copy {
  my ($from, $to) = ($_[0], $_[0]{other});
  return if $from->{is_bulk} && copy_through_pipe($from, $to);

  my $count = sysread $from->{socket}, $to->{unsent}, $CHUNK;
  return $! == EAGAIN || abort($from) if !defined $count;
  $from->{is_bulk} = 1 if $count == $CHUNK;
  return flush($to) if $count;
  $from->{has_ended} = 1;
  vec($readers, fileno $from->{socket}, 1) = 0;
  shutdown $to->{socket}, 1;
  if ($to->{has_ended}) { remove($_) for $from, $to }
}

# Moves data without copying it into this process. Returns false if an ordinary read must do the work:
# without a free pipe, and if splice finds nothing, because it cannot tell urgent data from the end.
sub copy_through_pipe {
  my ($from, $to) = @_;
  return 0 if $pipes_in_use >= $PIPES_MAX;
  my $pipe = $spare_pipe //= open_pipe() or return 0;

  my $count = move_bytes($from->{socket}, $pipe->{writer}, $PIPE_BYTES);
  if (!defined $count && $! != EAGAIN) {
    abort($from);
    return 1;
  }
  return 0 if !$count;

  $pipe->{bytes} = $count;
  ($to->{pipe}, $spare_pipe) = ($pipe, undef);
  $pipes_in_use++;
  flush($to);
  return 1;
}

sub open_pipe {
  pipe my $reader, my $writer or return;
  fcntl $writer, $SET_PIPE_SIZE, $PIPE_BYTES or return;
  return { reader => $reader, writer => $writer };
}

# Like syswrite, it returns the number of bytes, or undef after an error.
sub move_bytes {
  my ($source, $target, $bytes_max) = @_;
  my $count = syscall $splice, fileno $source, 0, fileno $target, 0, $bytes_max, $SPLICE_NONBLOCK;
  return $count < 0 ? undef : $count;
}

sub write_from_pipe {
  my ($to) = @_;
  my $pipe = $to->{pipe};
  my $count = move_bytes($pipe->{reader}, $to->{socket}, $pipe->{bytes});
  $pipe->{bytes} -= $count // 0;
  if ($pipe->{bytes} == 0) {
    $spare_pipe = delete $to->{pipe};
    $pipes_in_use--;
  }
  return $count;
}

sub write_from_buffer {
  my ($to) = @_;
  my $count = syswrite $to->{socket}, $to->{unsent};
  substr $to->{unsent}, 0, $count // 0, '';
  return $count;
}

# A side is read only while the other has nothing unsent, so each holds at most one chunk or one pipe.
sub flush {
  my ($to) = @_;
  my $count = $to->{pipe} ? write_from_pipe($to) : write_from_buffer($to);
  return abort($to) if !defined $count && $! != EAGAIN;
  my $is_behind = $to->{pipe} || $to->{unsent} ne '' ? 1 : 0;
  vec($writers, fileno $to->{socket}, 1) = $is_behind;
  vec($readers, fileno $to->{other}{socket}, 1) = 1 - $is_behind;
}

sub abort {
  my @pair = ($_[0], $_[0]{other});
  setsockopt $_->{socket}, SOL_SOCKET, SO_LINGER, pack 'i2', 1, 0 for @pair;
  remove($_) for @pair;
}

# The control message names the address that the client has used. Sent back, it is the answer's source.
sub forward_datagram {
  my ($listener) = @_;
  my ($data, $client, $control) = map { scalar pack "x$_" } $CHUNK, 28, 40;
  my $vector = pack 'P L!', $data, $CHUNK;
  my $message = pack $MESSAGE, $client, 28, $vector, 1, $control, 40, 0;
  my $count = syscall $recvmsg, fileno $listener->{socket}, $message, 0;
  return if $count < 0;
  my $key = fileno($listener->{socket}) . " $client$control";
  if (!$flows{$key}) {
    end_flow(shift @flows_by_age) if @flows_by_age >= $FLOWS_MAX;
    my $socket = dial($listener, SOCK_DGRAM) or return;
    my %flow = (key => $key, listener => $listener, client => $client, control => $control);
    push @flows_by_age, $flows{$key} = add({ %flow, socket => $socket, read => \&return_datagram });
  }
  $flows{$key}{used} = time;
  send $flows{$key}{socket}, substr($data, 0, $count), 0;
}

sub return_datagram {
  my ($flow, $data) = @_;
  defined recv $flow->{socket}, $data, $CHUNK, 0 or return;
  $flow->{used} = time;
  my $vector = pack 'P L!', $data, length $data;
  my $message = pack $MESSAGE, $flow->{client}, 28, $vector, 1, $flow->{control}, 40, 0;
  syscall $sendmsg, fileno $flow->{listener}{socket}, $message, 0;
}

sub end_flow {
  delete $flows{$_[0]{key}};
  remove($_[0]);
}

sub expire_flows {
  $swept = time;
  $swept - $_->{used} >= $FLOW_SECONDS and end_flow($_) for @flows_by_age;
  @flows_by_age = grep { $_->{socket} } @flows_by_age;
}
