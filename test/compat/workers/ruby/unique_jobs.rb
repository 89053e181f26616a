# frozen_string_literal: true

require 'sidekiq'
require 'sidekiq-unique-jobs'

# A job of which only one may be queued or running for each argument.
class UniqueJob
  include Sidekiq::Worker
  sidekiq_options lock: :until_executed

  def perform(_name); end
end

# sidekiq-unique-jobs as a lock: its client middleware locks when the job is pushed, and its server
# middleware unlocks when the job has run.
class UniqueJobs
  def initialize(address)
    Sidekiq.logger = Logger.new($stderr, level: :error)
    Sidekiq.redis = { url: "redis://#{address}" }
    Sidekiq.client_middleware { |chain| chain.add SidekiqUniqueJobs::Middleware::Client }
    Sidekiq.server_middleware { |chain| chain.add SidekiqUniqueJobs::Middleware::Server }
  end

  def acquire(name, ttl_ms)
    pushed = UniqueJob.set(queue: name, lock_ttl: Integer(ttl_ms) / 1000).perform_async(name)
    return ['contended'] unless pushed

    @job = Sidekiq.load_json(Sidekiq.redis { |redis| redis.rpop("queue:#{name}") })
    ['held', @job.fetch('lock_digest'), '']
  end
  alias try acquire

  def release
    ran = false
    Sidekiq.server_middleware.invoke(UniqueJob.new, @job, @job['queue']) { ran = true }
    [ran ? 'done' : 'lost']
  end
end
