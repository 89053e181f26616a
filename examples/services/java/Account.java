import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;

/** The entity of {@link Transfer}. */
@Entity
@Table(name = "accounts")
public class Account {
  @Id int id;
  int balance;

  void add(int amount) {
    if (balance + amount < 0) {
      throw new IllegalStateException("insufficient funds");
    }
    balance += amount;
  }
}
