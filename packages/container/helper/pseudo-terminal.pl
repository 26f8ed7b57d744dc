#!/usr/bin/perl
# A pseudo-terminal (pty(7)) for a command that the daemon runs: what comes on standard input is typed there, and what
# is shown there goes to standard output. A process of its own because Node has no ioctl(2), and so that a daemon that
# goes away hangs the terminal up.
#
# Arguments: rows and columns. Descriptor 3 is a socket: the terminal's path comes out of it, on a line, and then a line
# with the signal of each key that the kernel keeps from the first process of a container; lines of "ROWS COLUMNS" go in,
# and its end is the terminal's.
use strict;
use warnings;
use Cwd ();
use Errno qw(EAGAIN EINTR);
use Fcntl qw(O_NOCTTY O_RDWR);
use File::Basename ();
use lib File::Basename::dirname(Cwd::abs_path(__FILE__));
use Members ();
use POSIX ();
use System;
use Terminal;

use constant {
  TCGETS       => 0x5401,
  TIOCGPGRP    => 0x540F,
  TIOCGPTN     => 0x80045430,
  TIOCSPTLCK   => 0x40045431,
  KEYS_SIGNAL  => 1,          # ISIG of termios(3)
  READ_SIZE    => 65536,
  END_OF_INPUT => "\cD",      # what is typed for it
};

open(my $control, '+<&=', 3) or die "descriptor 3: $!\n";
sysopen(my $master, '/dev/ptmx', O_RDWR | O_NOCTTY) or die "/dev/ptmx: $!\n";
my ($unlocked, $number) = (pack('i', 0), pack 'i', 0);
ioctl $master, TIOCSPTLCK, $unlocked and ioctl $master, TIOCGPTN, $number or die "/dev/ptmx: $!\n";
set_size($master, @ARGV);
syswrite $control, '/dev/pts/' . unpack('i', $number) . "\n";
nonblock($_) for $master, $control, \*STDIN, \*STDOUT;

# At most one piece waits in each direction: whoever does not read holds up who writes.
my ($typed, $shown, $orders) = ('', '', '');
my ($has_input, $is_open) = (1, 1);
while ($is_open || $shown ne '') {
  my ($readable, $writable) = ('', '');
  vec($readable, fileno $control, 1) = 1;
  vec($readable, fileno STDIN, 1) = 1 if $has_input && $typed eq '';
  vec($readable, fileno $master, 1) = 1 if $is_open && $shown eq '';
  vec($writable, fileno $master, 1) = 1 if $is_open && $typed ne '';
  vec($writable, fileno STDOUT, 1) = 1 if $shown ne '';
  next if select($readable, $writable, undef, undef) < 0;
  if (vec $readable, fileno $control, 1) {
    last if !take($control, \$orders);
    set_size($master, $1, $2) while $orders =~ s/^(\d+) (\d+)\n//;
  }
  if (vec($readable, fileno STDIN, 1) && !take(\*STDIN, \$typed)) {
    $has_input = 0;
    $typed = END_OF_INPUT;
  }
  # It fails once nobody has the terminal open any more.
  $is_open = take($master, \$shown) if vec $readable, fileno $master, 1;
  if (vec $writable, fileno $master, 1) {
    my $keys = $typed;
    give($master, \$typed);
    signal_withheld_keys(substr $keys, 0, length($keys) - length $typed);
  }
  last if vec($writable, fileno STDOUT, 1) && !give(\*STDOUT, \$shown);
}

# ^C and ^\ end such a process nevertheless, as other signals do: whoever runs it can see to that.
sub signal_withheld_keys {
  my ($keys) = @_;
  ioctl $master, TCGETS, my $modes = "\0" x 36 or return;
  my ($flags, @signal_keys) = (unpack 'L4 C C2', $modes)[3, 5, 6];
  return unless $flags & KEYS_SIGNAL;
  for my $signal ([POSIX::SIGINT(), 'SIGINT'], [POSIX::SIGQUIT(), 'SIGQUIT']) {
    my ($number, $name) = @$signal;
    my $key = shift @signal_keys;
    next if $key == 0 || index($keys, chr $key) < 0;
    my $group = pack 'i', 0;
    my $first = ioctl($master, TIOCGPGRP, $group) ? unpack 'i', $group : 0;
    syswrite $control, "$name\n" if $first > 1 && Members::unhandled($first, $number);
  }
}

# False at the end.
sub take {
  my ($from, $piece) = @_;
  my $got = sysread $from, $$piece, READ_SIZE, length $$piece;
  return defined $got ? $got > 0 : $! == EAGAIN || $! == EINTR;
}

# False where nobody will take any more.
sub give {
  my ($to, $piece) = @_;
  my $written = syswrite $to, $$piece;
  return $! == EAGAIN || $! == EINTR if !defined $written;
  substr($$piece, 0, $written, '');
  return 1;
}
