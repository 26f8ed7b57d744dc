# Terminals of services (systemd.exec(5), "TTYPath=" and related settings).
package Terminal;
use strict;
use warnings;
use Errno qw(EBUSY ENOTTY);
use Fcntl qw(O_NOCTTY O_NONBLOCK O_RDWR);
use POSIX ();
use parent 'Exporter';

our @EXPORT = qw(clean_terminal give_terminal leave_terminal open_terminal set_size take_terminal);

use constant {
  TCGETS         => 0x5401,
  TCSETS         => 0x5402,
  TCFLSH         => 0x540B,
  TIOCNXCL       => 0x540D,
  TIOCSCTTY      => 0x540E,
  TIOCGWINSZ     => 0x5413,
  TIOCSWINSZ     => 0x5414,
  TIOCNOTTY      => 0x5422,
  TIOCVHANGUP    => 0x5437,
  KDSETMODE      => 0x4B3A,
  KDSKBMODE      => 0x4B45,
  VT_DISALLOCATE => 0x5608,
  WAIT_STEP_MS   => 20,
};

sub open_terminal {
  my ($path, $access) = @_;
  sysopen(my $terminal, $path, $access | O_NOCTTY) or return undef;
  return $terminal if -t $terminal;
  $! = ENOTTY;
  return undef;
}

# Makes it the session's controlling terminal. While the child waits for the current owner to release it, it can be
# stopped, and it exits with the helper.
sub take_terminal {
  my ($how, $path, $signals) = @_;
  my $helper = getppid;
  while (my $terminal = open_terminal($path, O_RDWR)) {
    return $terminal if ioctl $terminal, TIOCSCTTY, $how eq 'force' ? 1 : 0;
    return undef unless $!{EPERM} && $how eq 'wait';
    # The previous owner's exit hangs the terminal up, so it must be reopened.
    close $terminal;
    POSIX::sigprocmask(POSIX::SIG_UNBLOCK(), $signals);
    select undef, undef, undef, WAIT_STEP_MS / 1000;
    POSIX::sigprocmask(POSIX::SIG_BLOCK(), $signals);
    POSIX::_exit(208) if getppid != $helper;
  }
  return undef;
}

# Gives the terminal to the user, because programs reopen it by name.
sub give_terminal {
  my ($terminal, $uid) = @_;
  chown $uid, -1, $terminal;
  chmod 0620, $terminal;
}

# Releases the terminal for a process that has its own session and inherits this one's standard input.
sub leave_terminal {
  my ($terminal) = @_;
  ioctl $terminal, TIOCNOTTY, 0;
  # Releasing it sends this process SIGHUP. Ignoring the signal discards the pending one.
  local $SIG{HUP} = 'IGNORE';
}

# Runs before a process starts, and after the last has exited. Takes comma-separated actions (hang-up, reset, clear,
# or ROWSxCOLUMNS with 0 for unchanged), a space, and the path. Failures are ignored.
sub clean_terminal {
  my ($wanted, $path) = split / /, $_[0], 2;
  my %wanted = map { $_ => 1 } split /,/, $wanted;
  my $open = sub { open_terminal($path, O_RDWR | O_NONBLOCK) };
  if ($wanted{'hang-up'} && (my $terminal = $open->())) { ioctl $terminal, TIOCVHANGUP, 0 }
  # A terminal that was hung up must be reopened.
  my $terminal = $open->() or return;
  reset_terminal($terminal) if $wanted{reset};
  set_size($terminal, split /x/, $_) for grep { /x/ } keys %wanted;
  clear_terminal($terminal, $path) if $wanted{clear};
}

# Resets the termios(3) modes, but not the line's hardware settings.
sub reset_terminal {
  my ($terminal) = @_;
  my ($text_mode, $unicode) = (0, 3);
  ioctl $terminal, TIOCNXCL, 0;
  ioctl $terminal, KDSETMODE, $text_mode;
  ioctl $terminal, KDSKBMODE, $unicode;
  if (ioctl $terminal, TCGETS, my $modes = "\0" x 36) {
    my ($input, $output, $control, undef, $line) = unpack 'L4 C', $modes;
    # Clears IGNBRK BRKINT ISTRIP INLCR IGNCR IUCLC, and sets ICRNL IMAXBEL IUTF8.
    $input = $input & ~01343 | 060400;
    # OPOST ONLCR; CREAD; ISIG ICANON ECHO ECHOE ECHOK ECHOCTL ECHOKE IEXTEN.
    my @flags = ($input, $output | 05, $control | 0200, 0105073);
    # ^C ^\ DEL ^U ^D, one letter at a time, ^Q ^S ^Z, ^R ^O ^W ^V.
    my @keys = (3, 034, 0177, 025, 4, 0, 1, 0, 021, 023, 032, 0, 022, 017, 027, 026, 0, 0, 0);
    ioctl $terminal, TCSETS, pack 'L4 C C19', @flags, $line, @keys;
  }
  my $both_ways = 2;
  ioctl $terminal, TCFLSH, $both_ways;
}

sub set_size {
  my ($terminal, $rows, $columns) = @_;
  ioctl $terminal, TIOCGWINSZ, my $size = "\0" x 8 or return;
  my @is = unpack 'S4', $size;
  ioctl $terminal, TIOCSWINSZ, pack 'S4', $rows || $is[0], $columns || $is[1], @is[2, 3];
}

# Deallocates an inactive virtual terminal. Otherwise clears the screen and the scrollback. As in systemd, only for
# paths in /dev.
sub clear_terminal {
  my ($terminal, $path) = @_;
  return if $path !~ m{^/dev/};
  if (my ($number) = $path =~ m{^/dev/tty(\d+)$}) {
    my $any = open_terminal('/dev/tty0', O_RDWR | O_NONBLOCK) or return;
    return if ioctl($any, VT_DISALLOCATE, $number + 0) || $! != EBUSY;
  }
  syswrite $terminal, "\e[r\e[H\e[3J";
}

1;
