//! Runs a Rust lock client for the Go program that started it. workers/golang/program.go describes
//! the line protocol. It is single-threaded, so each owner gets its own process.

use rslock::{Lock, LockError, LockManager};
use std::time::Duration;

/// The most recent lock from rslock. Its value is binary, so it is not reported.
struct Owner {
    locks: LockManager,
    once: LockManager,
    held: Option<Lock>,
}

impl Owner {
    fn new(address: &str) -> Owner {
        let url = format!("redis://{address}");
        let mut once = LockManager::new(vec![url.clone()]);
        once.set_retry(1, Duration::ZERO);
        Owner { locks: LockManager::new(vec![url]), once, held: None }
    }

    async fn follow(&mut self, order: &[&str]) -> String {
        let ttl = |text: &str| Duration::from_millis(text.parse().expect("milliseconds"));
        match order {
            [verb @ ("acquire" | "try"), name, ms] => {
                let locks = if *verb == "try" { &self.once } else { &self.locks };
                match locks.lock(*name, ttl(ms)).await {
                    Ok(lock) => {
                        self.held = Some(lock);
                        format!("held\t{name}\t")
                    }
                    Err(error) => refused(error, "contended"),
                }
            }
            ["extend", ms] => match self.locks.extend(self.held.as_ref().unwrap(), ttl(ms)).await {
                Ok(lock) => {
                    self.held = Some(lock);
                    "done".to_string()
                }
                Err(error) => refused(error, "lost"),
            },
            ["release"] => {
                self.locks.unlock(self.held.as_ref().unwrap()).await;
                "done".to_string()
            }
            _ => format!("error\tunknown command {order:?}"),
        }
    }
}

fn refused(error: LockError, refusal: &str) -> String {
    match error {
        LockError::Unavailable => refusal.to_string(),
        other => format!("error\t{}", other.to_string().replace(['\t', '\n'], " ")),
    }
}

fn main() {
    let address = std::env::args().nth(2).expect("the client and the address");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let mut owner = Owner::new(&address);
    println!("ready alone brief silent releasing");
    for line in std::io::stdin().lines() {
        let line = line.expect("an order");
        let words: Vec<&str> = line.split('\t').collect();
        println!("{}\t{}", words[0], runtime.block_on(owner.follow(&words[1..])));
    }
}
