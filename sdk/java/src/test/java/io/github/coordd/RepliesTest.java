package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.coordd.Resp.ReplyError;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RepliesTest {
  private static final String DETAILS =
      """
       {"n":1,"cycle":[{"a":"x","b":"y"},"z"],"empty":"","current":"7","text":"\\n\\/\\u00e9,}"}\
      """;

  @Test
  void detailsAreTheStringsOfTheLastObject() {
    assertEquals(Map.of("current", "7", "text", "\n/é,}"),
        Replies.details(new ReplyError("CONFLICT 'a {\"current\":\"6\"}' exists" + DETAILS)));
  }

  @Test
  void incompleteDetailsHaveNoFields() {
    for (int end = 0; end < DETAILS.length(); end++) {
      String text = "CONFLICT" + DETAILS.substring(0, end);
      assertEquals(Map.of(), Replies.details(new ReplyError(text)), text);
    }
  }
}
