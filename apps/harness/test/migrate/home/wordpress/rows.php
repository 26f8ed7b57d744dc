<?php
// A row is a post in the database, and an upload in the web server's volume.
require __DIR__ . '/wp-load.php';

$row = $_SERVER['QUERY_STRING'];
if ($row === '') {
    foreach (get_posts(['numberposts' => -1]) as $post) {
        if (is_file($post->post_content)) echo $post->post_title, "\n";
    }
    exit;
}
$upload = wp_upload_bits("$row.txt", null, $row);
if ($upload['error']) exit($upload['error']);
if (wp_insert_post(['post_title' => $row, 'post_content' => $upload['file'], 'post_status' => 'publish'])) echo 'stored';
