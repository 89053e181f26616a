package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RespTest {
  private static final List<Object> REFUSED = List.of("refused");
  private static final byte[] STREAM = ("%2\r\n+a\r\n:-9223372036854775807\r\n$1\r\nb\r\n*2\r\n"
      + "_\r\n,1.5\r\n>2\r\n$4\r\né\r\n\r\n~0\r\n=6\r\ntxt:hi\r\n-HELD é\r\n").getBytes(UTF_8);

  /** Reads the bytes in two pieces. */
  private static List<Object> read(byte[] data, int split) {
    var reader = new Resp();
    List<Object> messages = new ArrayList<>();
    try {
      for (ByteBuffer piece : List.of(
          ByteBuffer.wrap(data, 0, split), ByteBuffer.wrap(data, split, data.length - split))) {
        reader.feed(piece);
        for (Object message; (message = reader.next()) != null; ) {
          messages.add(message);
        }
      }
    } catch (NodeError.Refused e) {
      return REFUSED;
    }
    return messages;
  }

  private static List<Object> read(String text) {
    return read(text.getBytes(UTF_8), text.length() - 1);
  }

  @Test
  void messagesMayBeSplitAnywhere() {
    var expected = List.of(Map.of("a", -Long.MAX_VALUE, "b", List.of(List.of(), "1.5")),
        new Resp.Push(List.of("é\r\n", List.of())), "hi", new Resp.ReplyError("HELD é"));
    for (int i = 0; i < STREAM.length; i++) {
      assertEquals(expected, read(STREAM, i));
    }
    assertEquals(List.of(List.of("A", "é\r\n", "1")),
        read(Resp.encode(List.of(List.of("A", "é\r\n", 1))), 0));
  }

  @Test
  void messagesMayArriveByteByByte() throws Exception {
    var reader = new Resp();
    List<Object> messages = new ArrayList<>();
    for (int i = 0; i < STREAM.length; i++) {
      reader.feed(ByteBuffer.wrap(STREAM, i, 1));
      for (Object message; (message = reader.next()) != null; ) {
        messages.add(message);
      }
    }
    assertEquals(read(STREAM, 0), messages);
  }

  @Test
  void sizeAndNestingAreLimited() {
    assertTrue(read("*1\r\n".repeat(Resp.MAX_DEPTH) + ":1\r\n").get(0) instanceof List);
    String large = "x".repeat(Resp.MAX_BYTES - 20);
    assertTrue(read(FakeNode.bulk(large)).equals(List.of(large)));
    for (String text : List.of("*1\r\n".repeat(Resp.MAX_DEPTH + 1) + ":1\r\n", "*-2\r\n", ":x\r\n",
        "+".repeat(Resp.MAX_BYTES + 1), "$" + (Resp.MAX_BYTES + 1) + "\r\n", "H")) {
      assertEquals(REFUSED, read(text));
    }
  }

  @Test
  void damagedInputIsReadAlikeInPiecesOrRefused() {
    var random = new Random(1);
    Set<List<Object>> outcomes = new HashSet<>();
    for (int round = 0; round < 20_000; round++) {
      byte[] data = STREAM.clone();
      for (int changes = 1 + random.nextInt(4); changes > 0; changes--) {
        data[random.nextInt(data.length)] = STREAM[random.nextInt(STREAM.length)];
      }
      List<Object> whole = read(data, 0);
      assertEquals(whole, read(data, random.nextInt(data.length)));
      outcomes.add(whole);
    }
    assertTrue(outcomes.contains(REFUSED) && outcomes.size() > 100);
  }
}
