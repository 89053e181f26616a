import io.github.coordd.LockOptions;
import io.github.coordd.Locker;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceConfiguration;
import java.time.Duration;
import java.util.List;

/** A fenced transaction with JPA: Transfer SOURCE TARGET AMOUNT. */
final class Transfer {
  private static final Locker LOCKER = new Locker();

  static void transfer(EntityManager entities, int source, int target, int amount)
      throws InterruptedException {
    var names = List.of("account:" + source, "account:" + target);
    var options = LockOptions.defaults().withMaxHold(Duration.ofSeconds(10));
    try (var held = LOCKER.lockAll(names, Duration.ofSeconds(30), options)) {
      // Otherwise find returns an entity that was loaded before the lock, with its old balance.
      entities.clear();
      var transaction = entities.getTransaction();
      transaction.begin();
      try {
        for (var name : held.names()) {
          entities.createNativeQuery("SELECT coordd_fence(?1, ?2)")
              .setParameter(1, name)
              .setParameter(2, held.token())
              .getSingleResult();
        }
        entities.find(Account.class, source).add(-amount);
        entities.find(Account.class, target).add(amount);
        transaction.commit();
        held.done(); // The commit has succeeded, so a loss of the lock is no error.
      } finally {
        if (transaction.isActive()) {
          transaction.rollback();
        }
      }
    }
  }

  static EntityManagerFactory connect() {
    return new PersistenceConfiguration("bank")
        .managedClass(Account.class)
        .property(PersistenceConfiguration.JDBC_URL, System.getenv("JDBC_URL"))
        .createEntityManagerFactory();
  }

  public static void main(String[] args) throws InterruptedException {
    try (var factory = connect();
        var entities = factory.createEntityManager()) {
      int source = Integer.parseInt(args[0]);
      int target = Integer.parseInt(args[1]);
      transfer(entities, source, target, Integer.parseInt(args[2]));
      System.out.println("transferred");
    }
  }
}
