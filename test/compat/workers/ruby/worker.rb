# frozen_string_literal: true

# Runs a Ruby lock client for the Go program that started it. workers/golang/program.go describes
# the line protocol. It is single-threaded, so each owner gets its own process.

require 'redis'
require 'securerandom'

# SET NX PX and scripts that compare the value first, over redis-rb.
class Locks
  RELEASE = <<~LUA
    if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end
    return 0
  LUA
  EXTEND = <<~LUA
    if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('pexpire', KEYS[1], ARGV[2])
  LUA

  def initialize(redis)
    @redis = redis
  end

  def acquire(name, ttl_ms)
    value = SecureRandom.uuid
    return ['contended'] unless @redis.set(name, value, nx: true, px: Integer(ttl_ms))

    @name = name
    @value = value
    ['held', name, value]
  end
  alias try acquire

  def extend(ttl_ms)
    as_owner(EXTEND, ttl_ms)
  end

  def release
    as_owner(RELEASE)
  end

  def command(*words)
    answer = @redis.call(*words)
    answer.nil? ? ['nil'] : ['value', answer]
  end

  private

  def as_owner(script, *arguments)
    changed = @redis.eval(script, keys: [@name], argv: [@value, *arguments])
    [changed == 1 ? 'done' : 'lost']
  end
end

def connect(client, address)
  host, _, port = address.rpartition(':')
  case client
  when 'cluster-redis-rb' then Redis.new(cluster: ["redis://#{address}"])
  when 'sentinel-redis-rb'
    Redis.new(url: 'redis://mymaster', sentinels: [{ host: host, port: Integer(port) }])
  else Redis.new(host: host, port: Integer(port))
  end
end

client, address = ARGV
unique_jobs = client == 'sidekiq-unique-jobs'
require_relative 'unique_jobs' if unique_jobs
locks = nil
$stdout.sync = true
puts "ready alone brief #{unique_jobs ? 'hidden fixed silent' : 'fluent'}"
while (line = $stdin.gets)
  owner, verb, *arguments = line.chomp.split("\t")
  begin
    locks ||= unique_jobs ? UniqueJobs.new(address) : Locks.new(connect(client, address))
    answer = locks.public_send(verb, *arguments)
  rescue StandardError => e
    answer = ['error', "#{e.class}: #{e.message.tr("\t\n", '  ')}"]
  end
  puts [owner, *answer].join("\t")
end
