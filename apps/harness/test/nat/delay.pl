# delay.pl MILLISECONDS A B
# Creates the tun devices A and B, and passes each packet from one to the other after a delay.
# Some kernels lack netem. It prints a line when the devices exist, and exits at the end of its input.
use strict;
use warnings;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

use constant { TUNSETIFF => 0x400454ca, IFF_TUN => 0x1, IFF_NO_PI => 0x1000, QUEUE_MAX => 20_000 };

sub open_tun {
  my ($name) = @_;
  open(my $device, '+<:raw', '/dev/net/tun') or die "cannot open /dev/net/tun: $!\n";
  my $request = pack('Z16 s x22', $name, IFF_TUN | IFF_NO_PI);
  ioctl($device, TUNSETIFF, $request) or die "cannot create $name: $!\n";
  $device->blocking(0);
  return $device;
}

my ($milliseconds, @names) = @ARGV;
my @devices = map { open_tun($_) } @names;
my $watched = '';
vec($watched, fileno($_), 1) = 1 for \*STDIN, @devices;
syswrite(STDOUT, "\n");

# Each entry has the time of delivery, the device to write to, and the packet.
my @queue;
while (1) {
  my $wait = @queue ? $queue[0][0] - clock_gettime(CLOCK_MONOTONIC) : undef;
  select(my $ready = $watched, undef, undef, defined $wait && $wait < 0 ? 0 : $wait);
  exit if vec($ready, fileno(STDIN), 1);

  my $now = clock_gettime(CLOCK_MONOTONIC);
  for my $side (0, 1) {
    while (sysread($devices[$side], my $packet, 65_535)) {
      push @queue, [$now + $milliseconds / 1000, $devices[1 - $side], $packet] if @queue < QUEUE_MAX;
    }
  }
  while (@queue && $queue[0][0] <= $now) {
    my (undef, $device, $packet) = @{ shift @queue };
    syswrite($device, $packet);
  }
}
