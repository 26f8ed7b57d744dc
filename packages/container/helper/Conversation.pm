# The protocol between the helper and the daemon. Frames use the pipes that this process was started with,
# and, if the helper may outlive its daemon, a socket to which the next daemon connects.
#
# In both directions a frame is a big-endian u32 length, then that many bytes:
# a list of strings, each a big-endian u32 length and its bytes. The first string names the message.
#
#   to the helper                                answered by
#   sandbox REQ ID TRACK NOTIFY CREDIT CLONE LEASED GROUP COUNT [NAME DIRECTORY FILE CONTENT JOIN]…
#                                                reply (ok [NAME]… of limits that cannot be enforced);
#                                                TRACK: cgroup to make, "tree" or "none";
#                                                CLONE: 1 if clone3 may put children there;
#                                                LEASED: 1 if it is killed at the deadline set by hold;
#                                                GROUP: sandboxes of a group share network and IPC; or "";
#                                                COUNT: the accounting cgroup, or "";
#                                                limits: what to write, and the cgroup to join for it;
#                                                FILE program: an eBPF program's type, attach point and code;
#                                                FILE controller: CONTENT is a controller to enable;
#                                                CONTENT sum: the sum of the children's values, kept current
#   exec    REQ ID [KEY VALUE]…                  reply (ok PID; with the key late: once it has executed,
#                                                or in 0.1 s), then executed, exited
#   signal  REQ ID PID NUMBER                    reply
#   signal-all REQ ID NUMBER                     reply
#   pids    REQ ID                               reply (ok PID…)
#   watch   REQ ID PID                           reply (ok PID), then exited; PID lost its parent
#   account REQ ID NAME [UID]…                   reply (ok UID); allocates a user, preferring the given UIDs
#   keep    REQ ID KEY NAME POLL                 reply (ok 1, or 0 where the same descriptor is kept already);
#                                                POLL: 1 to drop it when its other end hangs up
#   remove  REQ ID                               reply, when its processes and cgroups are gone
#   listen  REQ KEY [SETTING VALUE]…             reply (ok PORT [REFUSED]…: rejected options, with reasons)
#   arm     REQ KEY FLUSH                        reply, then incoming once it is readable; FLUSH: 1 to drop
#                                                pending input first
#   accept  REQ KEY AS                           reply (ok FAMILY PEER… OWN…); AS is the connection's new key;
#                                                ok alone if no connection is pending any more
#   unlisten REQ KEY                             reply
#   automount REQ KEY PATH OPTIONS SECONDS       reply, then wanted for pending requests; SECONDS: idle time, or 0
#   settle  REQ KEY TOKEN TRUE                   reply; TRUE: 1 if the request succeeded
#   expire  REQ KEY                              reply, then wanted if it is idle
#   unautomount REQ KEY                          reply
#   close   KEY                                  nothing: a descriptor that was sent is not needed
#   credit  ID BYTES                             nothing: that much more output may be sent
#   notify-credit ID MESSAGES                    nothing: that many more may be sent; no limit before the first
#   note    KEY VALUE                            nothing: kept for the next daemon; "" forgets it. With a note
#                                                "survives ID", sandbox ID and the notes whose key ends in " ID"
#                                                stay when no daemon comes in time
#                                                A note "fence ID" is a time (ms of CLOCK_MONOTONIC) from which
#                                                sandbox ID is killed and starts nothing.
#   hold    MS SAID                              nothing: sets a deadline, at which leased sandboxes are killed
#                                                and the wait for a new daemon ends; SAID: the start of the MS,
#                                                in ms of CLOCK_MONOTONIC
#   quit                                         nothing: stop everything when the daemon goes
#   park    REQ ID                               reply; later output and notifications wait for the next daemon
#   unread  ID PID STREAM HEX                    nothing: a parked sandbox's output now begins with these bytes
#   adopt   REQ                                  kept-… messages, then reply
#   resume  REQ ID CREDIT                        reply (as to sandbox), then its buffered messages
#
#   from the helper
#   ready   VERSION PID OLDEST FEATURE…          once, at start; it serves daemons of protocol OLDEST or newer
#   refused MESSAGE                              in place of ready
#   reply   REQ ok [VALUE]… | reply REQ error CODE MESSAGE
#   executed PID [STEP CODE MESSAGE]             execve succeeded, or why not
#   warning ID PID STEP MESSAGE                  a setting that could not be applied
#   output  ID PID STREAM DATA                   STREAM 1 or 2
#   notify  ID PID DATA [KEY]…                   KEY: descriptors that came along, held until keep or close
#   hung-up KEY                                  the other end of one that is kept with POLL has gone
#   exited  PID STATUS                           the raw wait status
#   empty   ID                                   the sandbox's last process is gone
#   incoming KEY                                 an armed listener is readable
#   wanted  KEY TOKEN KIND PID                   PID waits at an automount; KIND: mount or unmount
#   unmounted KEY                                another process has unmounted an automount
#   kept-sandbox ID                              what an earlier daemon left, on adopt
#   kept-process ID PID TAG EXECUTED STATUS [STEP CODE MESSAGE]
#                                                EXECUTED 0 or 1; STATUS "" while it lives
#   kept-note KEY VALUE
#   kept-descriptor KEY ID NAME                  oldest first
#
# Settings of listen: type (stream, datagram, seqpacket, fifo, special, queue, changes or writes) family (unix, inet,
# inet6, vsock or netlink) host (address, path, CID) port (of netlink: the groups) mode backlog protocol (number)
# writable (1, of a special file) queue (MESSAGES BYTES) namespace (path of the network) option (NAME LEVEL NUMBER VALUE).
# Keys of exec: path arg env cwd user group supplementary umask oom coredump (hexadecimal) personality
# remove-ipc (1, with the user's last sandbox) rlimit (NUMBER:SOFT:HARD) sigpipe (ignore) pid-variable (the name of
# one) same-group (1: stay in the helper's process group, which never blocks on automounts) owner (uid that may use
# the notify socket) detach-mount (unmounted in a private mount namespace first) fd (KEY
# of a listener or descriptor to hand over) tag (reported on adopt) pid-file (the program starts another and leaves
# its pid there; that one counts) stdin (path, data or fd, a space, a path, hexadecimal digits or KEY) stdout and
# stderr (stdin, or append, truncate or overwrite, a space, a path) terminal (see Terminal.pm) login (see Logins.pm);
# for Scheduling.pm: nice policy (NUMBER:PRIORITY) processors (numbers) memory-policy (its number, then
# nodes) io-priority timer-slack;
# for Namespaces.pm: own (network or ipc, those of the sandbox); for cgroups: own-cgroup (that becomes the user's);
# for Protection.pm: namespace (uts or mounts) join (network or ipc, a space, a path) mount (four a rule) mount-root
# (what the rules are for, if not the machine) propagation (slave or private) capabilities and ambient (masks)
# secure-bits keyring (private or shared) own-users no-new-privileges seccomp (a program of BPF in hexadecimal digits).
package Conversation;
use strict;
use warnings;
use Errno qw(EAGAIN EINTR);
use Socket qw(AF_UNIX SOCK_STREAM SOL_SOCKET SO_PEERCRED pack_sockaddr_un);
use System;
use Watch;
use parent 'Exporter';

our @EXPORT = qw(
  attach attached is_reachable congested set_handlers daemon_pid stop_listening failed flush_out
  listen_in ok refuse_client send_frame waiting_writer
);

use constant {
  FRAME_MAX => 8 << 20,     # argv and environment have 2 MiB at most (ARG_MAX)
  OUT_HIGH  => 1 << 20,     # above this, pipes and notify sockets are not read
  READ_SIZE => 65536,
  SOCKET    => 'helper',    # its name in the runtime's directory
};

my ($input, $output, $in) = (undef, undef, '');
my (@queued, @sending);             # whole frames: those not yet started, and those in $sending
my ($queued_bytes, $sending, $sent) = (0, '', 0);
my ($dispatch, $lost, $listener, $listening_in, $daemon);

# dispatch is called with each message's fields. lost is called when the daemon has gone, with the frames that were
# not sent completely.
sub set_handlers {
  my (%given) = @_;
  ($dispatch, $lost) = @given{qw(dispatch lost)};
}

sub attach {
  ($input, $output, $in) = (@_, '');
  # The daemon that started this process is connected by pipes, and is its parent.
  $daemon = unpack 'l', getsockopt($input, SOL_SOCKET, SO_PEERCRED) // pack 'l', getppid;
  nonblock($input);
  nonblock($output);
  add_watch(fileno($input), \&read_commands, 0);
}

sub attached { return defined $input }

# Returns the pid of the most recent daemon.
sub daemon_pid { return $daemon }

my $socket_file;    # device and inode of the socket that this helper bound

sub socket_file { return join ':', (lstat("$listening_in/" . SOCKET))[0, 1] }

sub is_reachable { no warnings 'uninitialized'; return socket_file() eq $socket_file }

# Listens for the next daemon. The socket's mode admits only the owner.
sub listen_in {
  my ($directory) = @_;
  # Bind by a relative name, because a socket's path is limited to 107 bytes.
  chdir $directory or return 0;
  unlink SOCKET;
  socket($listener, AF_UNIX, SOCK_STREAM, 0) or return 0;
  my $mask = umask 0177;
  my $bound = bind $listener, pack_sockaddr_un(SOCKET);
  umask $mask;
  chdir '/';
  return 0 unless $bound && listen $listener, 8;
  $listening_in = $directory;
  $socket_file = socket_file();
  nonblock($listener);
  add_watch(fileno($listener), \&accept_daemon, 0);
  return 1;
}

sub accept_daemon {
  accept(my $client, $listener) or return;
  # The current daemon may have disconnected without the helper having read that yet.
  read_commands() if attached();
  if (attached()) { refuse_client($client, 'in use: another daemon is connected to this helper'); return }
  attach($client, $client);
  $dispatch->('connected');
}

sub refuse_client {
  my ($client, @reason) = @_;
  syswrite $client, frame('refused', @reason);
}

# Stops accepting daemons.
sub stop_listening {
  return unless $listener;
  remove_watch(fileno $listener);
  # If the directory was emptied meanwhile, the socket there belongs to another helper.
  unlink "$listening_in/" . SOCKET if socket_file() eq $socket_file;
  close $listener;
  undef $listener;
}

sub frame {
  my $frame = pack '(N/a)*', @_;
  return pack('N', length $frame) . $frame;
}

sub send_frame {
  return unless attached();
  push @queued, frame(@_);
  $queued_bytes += length $queued[-1];
}

sub ok { my ($request, @values) = @_; send_frame('reply', $request, 'ok', @values) }

sub failed { my ($request, @reason) = @_; send_frame('reply', $request, 'error', @reason) }

sub congested { return $queued_bytes + length($sending) - $sent >= OUT_HIGH }

# Returns the descriptor to wait for if output is pending.
sub waiting_writer { return attached() && (@queued || $sending ne '') ? fileno $output : undef }

sub flush_out {
  while (attached()) {
    if ($sending eq '') {
      return unless @queued;
      @sending = splice @queued, 0, 64;
      ($sending, $sent) = (join('', @sending), 0);
      $queued_bytes -= length $sending;
    }
    my $written = syswrite $output, $sending, length($sending) - $sent, $sent;
    if (!defined $written) {
      part() unless $! == EAGAIN || $! == EINTR;
      return;
    }
    $sent += $written;
    ($sending, $sent, @sending) = ('', 0) if $sent == length $sending;
  }
}

sub read_commands {
  my $got = sysread $input, $in, READ_SIZE, length $in;
  if (!defined $got) { part() unless $! == EAGAIN || $! == EINTR; return }
  if ($got == 0) { part(); return }
  my $at = 0;
  while (attached() && length($in) - $at >= 4) {
    my $length = unpack 'N', substr $in, $at, 4;
    if ($length > FRAME_MAX) { part(); return }
    last if length($in) - $at < 4 + $length;
    $dispatch->(unpack '(N/a)*', substr $in, $at + 4, $length);
    $at += 4 + $length;
  }
  return unless attached();
  substr($in, 0, $at, '') if $at;
}

sub part {
  my $begun = $sent;
  my @unsent = grep { my $whole = $begun >= length; $begun -= length; !$whole } @sending;
  push @unsent, @queued;
  (@queued, @sending) = ();
  ($queued_bytes, $sending, $sent) = (0, '', 0);
  remove_watch(fileno $input);
  close $_ for $input, $output;
  ($input, $output, $in) = (undef, undef, '');
  $lost->(map { [unpack '(N/a)*', substr $_, 4] } @unsent);
}

1;
