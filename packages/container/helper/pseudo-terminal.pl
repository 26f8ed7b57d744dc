#!/usr/bin/perl
# A pseudo-terminal (pty(7)) for a command that the daemon runs. It relays standard input to the terminal, and the
# terminal's output to standard output. It is a separate process because Node has no ioctl(2), and so that the terminal
# hangs up when the daemon exits.
#
# Arguments: rows, columns, and optionally a process whose /dev/pts gets the terminal.
#
# Descriptor 3 is a socket. This program writes the terminal's path to it, on one line, then
# a line for each keyboard signal that the kernel withholds from a container's first process. It reads lines of
# "ROWS COLUMNS", and closes the terminal at end of file. After the line "finish", it relays the output that the terminal
# holds, and exits.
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
  TIOCGPTPEER  => 0x5441,
  PATH_ONLY    => 0x200000,   # O_PATH of open(2)
  PTMX_DEVICE  => 0x502,      # major 5, minor 2
  KEYS_SIGNAL  => 1,          # ISIG of termios(3)
  READ_SIZE    => 65536,
  HELD_MAX     => 1 << 20,    # more than a terminal can hold
  END_OF_INPUT => "\cD",      # what is typed for it
};

open(my $control, '+<&=', 3) or die "descriptor 3: $!\n";
my ($rows, $columns, $neighbour) = @ARGV;
my ($master, $path) = $neighbour ? open_beside($neighbour) : ();
($master, $path) = open_on_machine() if !$master;
ioctl $master, TIOCSPTLCK, my $unlocked = pack 'i', 0 or die "/dev/ptmx: $!\n";
set_size($master, $rows, $columns);
syswrite $control, "$path\n";
nonblock($_) for $master, $control, \*STDIN, \*STDOUT;

# At most one chunk is buffered in each direction, so a slow reader blocks the writer.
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
    if ($is_open && $orders =~ /^finish\n/) {
      1 while length $shown < HELD_MAX && sysread $master, $shown, READ_SIZE, length $shown;
      $is_open = 0;
    }
  }
  if (vec($readable, fileno STDIN, 1) && !take(\*STDIN, \$typed)) {
    $has_input = 0;
    $typed = END_OF_INPUT;
  }
  # The read fails once no process has the terminal open.
  $is_open = take($master, \$shown) if $is_open && vec $readable, fileno $master, 1;
  if (vec $writable, fileno $master, 1) {
    my $keys = $typed;
    give($master, \$typed);
    report_withheld_keys(substr $keys, 0, length($keys) - length $typed);
  }
  last if vec($writable, fileno STDOUT, 1) && !give(\*STDOUT, \$shown);
}

# Returns the master, and the terminal's path.
sub open_on_machine {
  sysopen(my $opened, '/dev/ptmx', O_RDWR | O_NOCTTY) or die "/dev/ptmx: $!\n";
  ioctl $opened, TIOCGPTN, my $number = pack 'i', 0 or die "/dev/ptmx: $!\n";
  return ($opened, '/dev/pts/' . unpack 'i', $number);
}

# The same in the /dev/pts of another process, or nothing if it has none. That process can change its files, so the
# device is checked before it is opened, and the path leads through a descriptor that stays open.
sub open_beside {
  my ($pid) = @_;
  my $found = POSIX::open("/proc/$pid/root/dev/pts/ptmx", PATH_ONLY) // return;
  my $device = "/proc/self/fd/$found";
  return unless -c $device && (stat _)[6] == PTMX_DEVICE;
  sysopen(my $opened, $device, O_RDWR | O_NOCTTY) or return;
  my $terminal = ioctl $opened, TIOCGPTPEER, PATH_ONLY or return;
  return ($opened, "/proc/$$/fd/$terminal");
}

# Reports ^C and ^\ for a container's first process, which the kernel does not signal, so that the daemon can.
sub report_withheld_keys {
  my ($keys) = @_;
  ioctl $master, TCGETS, my $modes = "\0" x 36 or return;
  my ($flags, @signal_keys) = (unpack 'L4 C C2', $modes)[3, 5, 6];
  return unless $flags & KEYS_SIGNAL;
  for my $signal ([POSIX::SIGINT(), 'SIGINT'], [POSIX::SIGQUIT(), 'SIGQUIT']) {
    my ($signal_number, $name) = @$signal;
    my $key = shift @signal_keys;
    next if $key == 0 || index($keys, chr $key) < 0;
    my $group = pack 'i', 0;
    my $first = ioctl($master, TIOCGPGRP, $group) ? unpack 'i', $group : 0;
    syswrite $control, "$name\n" if $first > 1 && Members::unhandled($first, $signal_number);
  }
}

# Returns false at end of file.
sub take {
  my ($from, $piece) = @_;
  my $got = sysread $from, $$piece, READ_SIZE, length $$piece;
  return defined $got ? $got > 0 : $! == EAGAIN || $! == EINTR;
}

# Returns false if the reader has gone.
sub give {
  my ($to, $piece) = @_;
  my $written = syswrite $to, $$piece;
  return $! == EAGAIN || $! == EINTR if !defined $written;
  substr($$piece, 0, $written, '');
  return 1;
}
