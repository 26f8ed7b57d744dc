# Reports netlink events, at most ten times a second: `t` for each transaction of nftables, and `c` for other
# changes, for lost events and once it listens. It adds `f` if another program has turned forwarding on or off.
# It exits when its input ends.
# It is Perl because Node has no netlink sockets, and `nft monitor` would decode every rule.

use strict;
use warnings;
my ($NETLINK, $RAW, $ROUTE, $NETFILTER, $DONT_WAIT) = (16, 3, 0, 12, 0x40);
my ($LINKS, $IPV4_ROUTES, $IPV4_SETTINGS, $NFTABLES) = (1, 1 << 6, 1 << 23, 1 << 6);
my ($NEW_GENERATION, $TRY_AGAIN) = (10 << 8 | 15, 11);
sub subscribe {
  my ($protocol, $groups, $socket) = @_;
  socket($socket, $NETLINK, $RAW, $protocol) && bind($socket, pack 'S x6 L', $NETLINK, $groups)
    or die "netlink: $!\n";
  return $socket;
}
# Describes the forwarding that Flotilla has not set; see forwarding.ts.
sub foreign_forwarding {
  my $value_of = sub { open(my $file, '<', "/proc/sys/net/ipv4/conf/$_[0]/forwarding") or return 2; 0 + <$file> };
  return 'router' if $value_of->('all');
  opendir(my $links, '/proc/sys/net/ipv4/conf') or die "cannot list the links: $!\n";
  return join ' ', map { "$_=" . $value_of->($_) } grep { !/^flotilla/ && $value_of->($_) != 2 } readdir $links;
}
# A change of an address also changes a local route.
my @sockets = (subscribe($ROUTE, $LINKS | $IPV4_ROUTES | $IPV4_SETTINGS), subscribe($NETFILTER, $NFTABLES));
my $all = '';
vec($all, fileno $_, 1) = 1 for \*STDIN, @sockets;
$0 = 'flotilla-netwatch';
my ($routes, $tables) = @sockets;
my $report = 'c';
my $forwarding = foreign_forwarding();
while (defined syswrite STDOUT, $report) {
  select undef, undef, undef, 0.1;
  select(my $ready = $all, undef, undef, undef);
  exit if vec($ready, 0, 1);

  $report = vec($ready, fileno $routes, 1) ? 'c' : '';
  1 while defined recv($routes, my $event, 1, $DONT_WAIT);
  if ($report) {
    my $before = $forwarding;
    $forwarding = foreign_forwarding();
    $report .= 'f' if $forwarding ne $before;
  }

  # Each transaction ends with a datagram that announces its generation.
  while (defined recv($tables, my $header, 6, $DONT_WAIT)) {
    $report .= 't' if unpack('x4 S', $header) == $NEW_GENERATION;
  }
  $report .= 'c' if $! != $TRY_AGAIN;
}
