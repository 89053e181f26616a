<?php

/** Runs symfony/lock with many readers of one lock; foreign/scale.go describes the commands. */

declare(strict_types=1);

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

require_once 'Symfony/Component/Lock/autoload.php';

// The library has no watchdog.
const LEASE_SECONDS = 3600;

[$host, $port] = explode(':', explode(',', $argv[1])[0]);
$redis = new Redis();
$redis->connect($host, (int) $port);
$locks = new LockFactory(new RedisStore($redis, LEASE_SECONDS));
$name = '';
$readers = [];
while (($line = fgets(STDIN)) !== false) {
    $words = explode("\t", rtrim($line, "\n"));
    try {
        $count = 0;
        if ($words[0] === 'acquire') {
            $name = $words[2];
            for ($i = 0; $i < (int) $words[3]; $i++) {
                $readers[$i] = $locks->createLock($name, null, false);
                $count += (int) $readers[$i]->acquireRead();
            }
        } elseif ($words[0] === 'contend') {
            $count = (int) $locks->createLock($name, null, false)->acquire();
        } else {
            foreach ($readers as $reader) {
                $reader->refresh(LEASE_SECONDS); // fails if the reader has lost the lock
                $reader->release();
                $count++;
            }
        }
        echo "$count\n";
    } catch (Throwable $problem) {
        while ($problem->getPrevious() !== null) {
            $problem = $problem->getPrevious();
        }
        echo "error\t", get_class($problem), ': ', strtr($problem->getMessage(), "\t\n", '  '), "\n";
    }
}
