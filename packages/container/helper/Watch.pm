# The descriptors to wait for. Control descriptors (commands, SIGCHLD, children's reports) are always polled. Data
# descriptors (output, notifications) are skipped while the daemon lags.
package Watch;
use strict;
use warnings;
use parent 'Exporter';

our @EXPORT = qw(add_watch is_idle pause_watch remove_watch resume_watch wait_readable);

my (%callback, %is_data);
my ($control_set, $data_set) = ('', '');

# Waits at most $seconds (undef: no limit) for readable descriptors, and for $writer if given. Calls the callbacks of
# the readable ones. Returns true if $writer is writable.
sub wait_readable {
  my ($with_data, $writer, $seconds) = @_;
  my $readable = $with_data ? $control_set | $data_set : $control_set;
  my $writable = '';
  vec($writable, $writer, 1) = 1 if defined $writer;
  return 0 unless select($readable, $writable, undef, $seconds) > 0;
  my $bits = unpack 'b*', $readable;
  for (my $fd = index $bits, '1'; $fd >= 0; $fd = index $bits, '1', $fd + 1) {
    $callback{$fd}->() if $callback{$fd};
  }
  return defined $writer && vec $writable, $writer, 1;
}

# Whether no descriptor is readable.
sub is_idle { return select(my $readable = $control_set | $data_set, undef, undef, 0) == 0 }

sub add_watch {
  my ($fd, $call, $data) = @_;
  $callback{$fd} = $call;
  $is_data{$fd} = 1 if $data;
  resume_watch($fd);
}

sub resume_watch {
  my ($fd) = @_;
  if ($is_data{$fd}) { vec($data_set, $fd, 1) = 1 } else { vec($control_set, $fd, 1) = 1 }
}

sub pause_watch {
  my ($fd) = @_;
  if ($is_data{$fd}) { vec($data_set, $fd, 1) = 0 } else { vec($control_set, $fd, 1) = 0 }
}

sub remove_watch {
  my ($fd) = @_;
  pause_watch($fd);
  delete $callback{$fd};
  delete $is_data{$fd};
}

1;
