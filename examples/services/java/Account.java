import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import jakarta.persistence.Version;

/** The entity of {@link Transfer}. */
@Entity
@Table(name = "accounts")
public class Account {
  @Id int id;
  int balance;
  // A save of an object that was loaded before the lock fails, instead of overwriting newer data.
  @Version int version;

  void add(int amount) {
    if (balance + amount < 0) {
      throw new IllegalStateException("insufficient funds");
    }
    balance += amount;
  }
}
