<?php
// Sends each WebSocket client a message every second. See RFC 6455, sections 1.3 and 5.2.
const WEBSOCKET_GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const TICK_FRAME = "\x81\x04tick";

$server = stream_socket_server('tcp://127.0.0.1:9000') or exit(1);
$clients = [];
while (true) {
    $client = @stream_socket_accept($server, 1);
    if ($client && preg_match('/Sec-WebSocket-Key: (\S+)/i', fread($client, 8192), $key)) {
        $accept = base64_encode(sha1($key[1] . WEBSOCKET_GUID, true));
        fwrite($client, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n");
        fwrite($client, "Sec-WebSocket-Accept: $accept\r\n\r\n");
        $clients[] = $client;
    }
    $clients = array_filter($clients, fn ($client) => @fwrite($client, TICK_FRAME));
}
