# Runs programs for its parent, several at a time, and exits when its input ends. Its argument is their time
# limit in seconds. Requests and responses are lines of fields in hexadecimal, separated by commas:
#   ID,INPUT,PROGRAM,ARGUMENT...
#   ID,ENDING,OUTPUT,ERRORS        ENDING is an exit status, or "timeout".

use strict;
use warnings;
no warnings 'exec';

my ($timeout) = @ARGV;
my ($NO_SUCH_FILE, $PIPE_BYTES, $OUTPUT_BYTES_MAX) = (2, 4096, 64 << 20);
$0 = 'flotilla-netrun';

# Only the child that has taken this byte writes its response.
pipe(my $take_turn, my $give_turn) or die "pipe: $!\n";
syswrite $give_turn, 1;

local $SIG{CHLD} = 'IGNORE';
while (my $line = readline STDIN) {
  chomp $line or last;
  next if fork // die "fork: $!\n";

  local $SIG{CHLD} = 'DEFAULT';
  my ($id, $input, @command) = map { pack 'H*', $_ } split /,/, $line, -1;
  my @outcome = eval { run($input, @command) };
  respond($id, @outcome ? @outcome : (1, '', $@));
  exit;
}

sub respond {
  my @fields = @_;
  local $SIG{PIPE} = 'IGNORE';
  sysread $take_turn, my $ignored, 1;
  print join(',', map { unpack 'H*', $_ } @fields), "\n";
  close STDOUT;
  syswrite $give_turn, 1;
}

# Returns the ending, the output and the errors.
sub run {
  my ($input, @command) = @_;
  pipe(my $child_in, my $in) or die "pipe: $!\n";
  pipe(my $out, my $child_out) or die "pipe: $!\n";
  pipe(my $errors, my $child_errors) or die "pipe: $!\n";

  my $pid = fork // die "fork: $!\n";
  if ($pid == 0) {
    open(STDIN, '<&', $child_in) && open(STDOUT, '>&', $child_out) && open(STDERR, '>&', $child_errors)
      && exec { $command[0] } @command;
    print STDERR "$command[0]: ", $! == $NO_SUCH_FILE ? 'not found' : $!;
    exit 127;
  }
  close $_ for $child_in, $child_out, $child_errors;

  local $SIG{ALRM} = sub { die "timeout\n" };
  alarm $timeout;
  my @outcome = eval {
    my @texts = exchange($input, $in, $out, $errors);
    waitpid $pid, 0;
    ($? & 127 ? 128 + ($? & 127) : $? >> 8, @texts);
  };
  alarm 0;
  return @outcome if @outcome;

  kill 'KILL', $pid;
  waitpid $pid, 0;
  return ($@ eq "timeout\n" ? 'timeout' : 1, '', $@);
}

# Writes the input while it reads the outputs, because a program may wait for either. Returns their texts.
sub exchange {
  my ($input, $in, @outputs) = @_;
  local $SIG{PIPE} = 'IGNORE';
  my %text = map { $_ => '' } @outputs;
  while (my @open = grep { defined fileno $_ } @outputs) {
    close $in if $input eq '';
    my ($readable, $writable) = ('', '');
    vec($readable, fileno $_, 1) = 1 for @open;
    vec($writable, fileno $in, 1) = 1 if $input ne '';
    next if select($readable, $writable, undef, undef) < 0;

    # A program that exits early reports its own error.
    if ($input ne '' && vec $writable, fileno $in, 1) {
      substr $input, 0, syswrite($in, $input, $PIPE_BYTES) // length $input, '';
    }
    for my $pipe (grep { vec $readable, fileno $_, 1 } @open) {
      sysread $pipe, $text{$pipe}, 65536, length $text{$pipe} or close $pipe;
      die "too much output\n" if length $text{$pipe} > $OUTPUT_BYTES_MAX;
    }
  }
  syswrite $in, $input if $input ne '';
  close $in;
  return @text{@outputs};
}
