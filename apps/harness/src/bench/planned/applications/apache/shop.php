<?php
// Stores each POST /orders/ID as a file.
const UPLOADS = '/var/www/html';

$path = $_SERVER['REQUEST_URI'];
$body = file_get_contents('php://input');

if ($_SERVER['REQUEST_METHOD'] === 'POST') {
    $written = file_put_contents(UPLOADS . '/' . basename($path), $body, FILE_APPEND);
    http_response_code($written === false ? 500 : 201);
} elseif ($path === '/orders') {
    $uploads = [];
    foreach (glob(UPLOADS . '/*') as $file) {
        $uploads[basename($file)] = filesize($file);
    }
    $version = (int) file_get_contents('/app/version');
    echo json_encode(['version' => $version, 'uploads' => (object) $uploads]);
} elseif ($path === '/events') {
    header('Content-Type: text/event-stream');
    ob_end_flush();
    // PHP ends the script when a write finds that the client is gone.
    while (true) {
        echo "data: tick\n\n";
        flush();
        sleep(1);
    }
}
