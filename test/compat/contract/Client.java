import coordd.ApiClient;
import coordd.ApiException;
import coordd.api.LocksApi;
import coordd.model.AcquireLockRequest;
import coordd.model.Grant;
import coordd.model.ReleaseLockRequest;
import coordd.model.RenewLockRequest;

/** Takes, renews and releases a lock through a client that was generated from openapi.json. */
public class Client {
    public static void main(String[] arguments) throws Exception {
        ApiClient client = new ApiClient();
        client.updateBaseUri(arguments[0]);
        LocksApi locks = new LocksApi(client);
        AcquireLockRequest wanted = new AcquireLockRequest().ttlMs(10_000L);
        Grant grant = locks.acquireLock("java/1", wanted, null, null);
        check(Long.parseLong(grant.getToken()) > 0 && grant.getRemainingMs() <= 10_000, grant);
        check(grant.getNowMs() > 30 * 86_400_000L, "the cluster is younger than this test needs");
        try {
            locks.acquireLock("java/1", wanted, null, null);
            check(false, "the lock was granted twice");
        } catch (ApiException refusal) {
            check(refusal.getCode() == 409, refusal);
        }
        RenewLockRequest longer = new RenewLockRequest().hold(grant.getToken()).ttlMs(60_000L);
        check(locks.renewLock("java/1", longer).getRemainingMs() > 10_000, "not renewed");
        locks.releaseLock("java/1", new ReleaseLockRequest().hold(grant.getToken()), null);
        Grant again = locks.acquireLock("java/1", wanted, null, null);
        check(Long.parseLong(again.getToken()) > Long.parseLong(grant.getToken()), again);
    }

    private static void check(boolean holds, Object what) {
        if (!holds) {
            throw new IllegalStateException(String.valueOf(what));
        }
    }
}
