# Connects containers to the network. It takes the numbers of unshare(2) and setns(2), and then the arguments
# of `planConnect` for each container. It is Perl because Node cannot enter a namespace, and a shell would
# execute seven programs for each container.

use strict;
use warnings;
no warnings 'exec';

my ($unshare, $setns) = map { 0 + $_ } splice @ARGV, 0, 2;
my ($USERS, $NETWORK) = (0x10000000, 0x40000000);
my @containers;
while (@ARGV) {
  my %container;
  @container{qw(path address gateway needed commands publishing resolver range)} = splice @ARGV, 0, 8;
  push @containers, \%container;
}

# A child holds each delegated namespace until it has a name, and answers if it has the needed files.
pipe(my $wait, my $release) or die "pipe: $!\n";
for my $container (grep { $_->{needed} } @containers) {
  pipe($container->{answer}, my $report) or die "pipe: $!\n";
  next if $container->{holder} = fork // die "fork: $!\n";
  close $release;
  syswrite $report, 1 if syscall($unshare, $USERS | $NETWORK) == 0 && !grep { !-e } split ' ', $container->{needed};
  close $report;
  sysread $wait, my $ignored, 1;
  kill 'KILL', $$;
}
open(my $ip, '|-', qw(ip -batch -)) or die "ip: not found\n";
for my $container (@containers) {
  my $name = $container->{path} =~ s{.*/}{}r;
  my $is_held = $container->{holder} && sysread $container->{answer}, my $ignored, 1;
  print $ip $is_held ? "netns attach $name $container->{holder}" : "netns add $name", "\n$container->{commands}\n";
}
close $ip or exit 1;
close $release;
waitpid $_, 0 for map { $_->{holder} // () } @containers;
turn_on("conf/$_/route_localnet") for map { $_->{publishing} || () } @containers;

for my $container (@containers) {
  my $namespace;
  open($namespace, '<', $container->{path}) && syscall($setns, fileno $namespace, $NETWORK) == 0
    or die "cannot enter $container->{path}: $!\n";
  my ($range, $bits) = split m{/}, $container->{range} || "$container->{address}/32";
  configure($bits, map { pack 'C4', split /\./ } @$container{qw(address gateway)}, $range);
  turn_on('conf/eth0/route_localnet');
  # Under Docker, a container inherits this from its host, and VPN images rely on that.
  turn_on('ip_forward');
  next if fork // die "fork: $!\n";
  exec 'nft', $container->{resolver} or die "nft: not found\n";
}
my $status = 0;
$status ||= $? while wait > 0;
exit !!$status;

sub turn_on {
  my $file;
  open($file, '>', "/proc/sys/net/ipv4/$_[0]") && syswrite $file, 1 or die "cannot set $_[0]: $!\n";
}

# Sets lo and eth0 up, and adds the address and the routes. See rtnetlink(7).
# As in Docker, eth0 shows the other containers as its subnet: VPN clients exempt that from their tunnel
# and their firewall. The subnet's own route has a higher metric than the one through the gateway.
sub configure {
  my ($bits, $address, $gateway, $range) = @_;
  my ($link, $local, $route, $index_of, $create_and_acknowledge) = (16, 20, 24, 0x8933, 0x405);
  my ($socket, $interface) = (undef, pack 'a40', 'eth0');
  socket($socket, 16, 3, 0) && ioctl($socket, $index_of, $interface) or die "cannot find eth0: $!\n";
  my $eth0 = substr $interface, 16, 4;
  my $request = sub {
    my ($what, $type, $body, %attribute) = @_;
    $body .= pack 'S S a4', 8, $_, $attribute{$_} for keys %attribute;
    my $reply;
    syswrite($socket, pack 'L S S x8 a*', 16 + length $body, $type, $create_and_acknowledge, $body)
      && sysread($socket, $reply, 4096) && ($! = -unpack 'x16 l', $reply) == 0 or die "cannot $what: $!\n";
  };
  $request->('set lo up', $link, pack 'x4 L3', 1, 1, 1);
  $request->('add the address', $local, pack('C2 x2 a4', 2, $bits, $eth0), 1 => $address, 2 => $address, 9 => pack 'L', 1);
  $request->('set eth0 up', $link, pack 'x4 a4 L2', $eth0, 1, 1);
  $request->('add a route', $route, pack('C2 x2 C4 x4', 2, 32, 254, 3, 253, 1), 1 => $gateway, 4 => $eth0);
  $request->('add a route', $route, pack('C2 x2 C4 x4', 2, 0, 254, 3, 0, 1), 5 => $gateway);
  $request->('add a route', $route, pack('C2 x2 C4 x4', 2, $bits, 254, 3, 0, 1), 1 => $range, 5 => $gateway) if $bits < 32;
}
