import io.github.coordd.LockBusyException;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.OptimisticLockException;
import jakarta.persistence.RollbackException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;

/**
 * Withdrawals SOURCE TARGET makes 200 concurrent transfers of 1 with the sample, in three ways, and
 * prints by how much the balance has fallen in each, and how many transfers were refused.
 */
final class Withdrawals {
  private static final int COUNT = 200;

  private enum Entity {
    NEW,
    LOADED,
    LOADED_AND_NOT_CLEARED
  }

  public static void main(String[] args) throws Exception {
    int source = Integer.parseInt(args[0]);
    int target = Integer.parseInt(args[1]);
    try (var factory = Transfer.connect()) {
      for (var entity : Entity.values()) {
        int before = balance(factory, source);
        int refused = withdraw(factory, entity, source, target);
        System.out.println(entity + " " + (before - balance(factory, source)) + " " + refused);
      }
    }
  }

  private static int balance(EntityManagerFactory factory, int id) {
    return factory.callInTransaction(entities -> entities.find(Account.class, id).balance);
  }

  private static int withdraw(EntityManagerFactory factory, Entity entity, int source, int target)
      throws Exception {
    var calls = new ArrayList<Callable<Integer>>();
    for (int i = 0; i < COUNT; i++) {
      var entities = factory.createEntityManager();
      if (entity != Entity.NEW) {
        entities.find(Account.class, source);
      }
      var used = entity == Entity.LOADED_AND_NOT_CLEARED ? withoutClear(entities) : entities;
      calls.add(() -> {
        try (entities) {
          while (true) {
            try {
              Transfer.transfer(used, source, target, 1);
              return 0;
            } catch (LockBusyException expected) {
              // On a slow machine, the queue outlasts the sample's wait.
            } catch (RollbackException refusal) {
              if (entity == Entity.LOADED_AND_NOT_CLEARED
                  && refusal.getCause() instanceof OptimisticLockException) {
                return 1;
              }
              throw refusal;
            }
          }
        }
      });
    }
    var threads = Executors.newFixedThreadPool(COUNT);
    try {
      int refused = 0;
      for (var result : threads.invokeAll(calls)) {
        refused += result.get();
      }
      return refused;
    } finally {
      threads.shutdown();
    }
  }

  private static EntityManager withoutClear(EntityManager entities) {
    return (EntityManager) Proxy.newProxyInstance(
        EntityManager.class.getClassLoader(),
        new Class<?>[] {EntityManager.class},
        (proxy, method, arguments) ->
            method.getName().equals("clear") ? null : method.invoke(entities, arguments));
  }
}
