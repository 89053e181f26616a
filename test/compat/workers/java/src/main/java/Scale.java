import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Future;
import java.util.function.IntFunction;

/** Runs Java libraries with many holders or waiters; foreign/scale.go describes the commands. */
public final class Scale {
  /** The number of concurrent calls. */
  private static final int WINDOW = 64;

  private Scale() {}

  /** Holders or waiters of one kind. Each method returns the count for its reply. */
  interface Case {
    int acquire() throws Exception;

    int contend() throws Exception;

    int release(int turns) throws Exception;
  }

  /** Makes the given number of calls and counts those whose result is not false. */
  static int each(int calls, IntFunction<Future<?>> call) throws Exception {
    Queue<Future<?>> pending = new ArrayDeque<>();
    int count = 0;
    for (int i = 0; i < calls || !pending.isEmpty(); ) {
      if (i < calls && pending.size() < WINDOW) {
        pending.add(call.apply(i++));
      } else if (!Boolean.FALSE.equals(pending.remove().get())) {
        count++;
      }
    }
    return count;
  }

  /** Takes the addresses and the lease in milliseconds. */
  public static void main(String[] arguments) throws IOException {
    String address = arguments[0].split(",")[0];
    long leaseMs = Long.parseLong(arguments[1]);
    Map<String, Case> cases = new HashMap<>();
    RedissonScale redisson = null;
    BufferedReader orders = new BufferedReader(new InputStreamReader(System.in));
    for (String line = orders.readLine(); line != null; line = orders.readLine()) {
      String[] words = line.split("\t");
      try {
        if (words[0].equals("acquire") && words[1].equals("spring-locks")) {
          cases.put(words[1],
              new SpringScale(address, leaseMs, words[2], Integer.parseInt(words[3])));
        } else if (words[0].equals("acquire")) {
          int size = Integer.parseInt(words[3]);
          redisson = redisson == null ? new RedissonScale(address, leaseMs, size) : redisson;
          cases.put(words[1], redisson.open(words[1], words[2], size));
        }
        Case named = cases.get(words[1]);
        System.out.println(switch (words[0]) {
          case "acquire" -> named.acquire();
          case "contend" -> named.contend();
          case "release" -> named.release(Integer.parseInt(words[2]));
          default -> throw new IllegalArgumentException("unknown command " + words[0]);
        });
      } catch (Exception problem) {
        Throwable cause = problem;
        while (cause.getCause() != null) {
          cause = cause.getCause();
        }
        System.out.println("error\t" + cause.toString().replaceAll("\\s+", " "));
      }
    }
    System.exit(0);
  }
}
