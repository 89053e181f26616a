package io.github.coordd;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collection;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Reads certificates and keys in the PEM format, for which Java has only a preview API. */
final class Pem {
  private static final String BODY = "-----([A-Za-z0-9+/\\s]+)[=\\s]*-----END";
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE" + BODY + " CERTIFICATE-----");
  private static final Pattern KEY = Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY" + BODY);
  private static final Map<String, String> SIGNATURES =
      Map.of("RSA", "SHA256withRSA", "EC", "SHA256withECDSA");
  private static final int SEQUENCE = 0x30;
  private static final int OCTET_STRING = 0x04;

  private Pem() {}

  /** Reads the certificates of a file, of which there must be at least one. */
  static Collection<? extends Certificate> certificates(String text) throws CertificateException {
    // The JDK would fail at a key in the same file, and at a byte-order mark.
    String blocks = CERTIFICATE.matcher(text).results().map(MatchResult::group)
        .collect(Collectors.joining("\n")).replaceAll("\\s*\n", "\n");
    if (blocks.isEmpty()) {
      throw new CertificateException("the file has no PEM certificate");
    }
    var input = new ByteArrayInputStream(blocks.getBytes(StandardCharsets.US_ASCII));
    return CertificateFactory.getInstance("X.509").generateCertificates(input);
  }

  /** Reads a key as PKCS #8, PKCS #1 or SEC 1, and checks it against the public key. */
  static PrivateKey privateKey(String text, PublicKey publicKey) throws GeneralSecurityException {
    Matcher block = KEY.matcher(text);
    if (!block.find()) {
      throw new KeyException("the file has no PEM private key, or only an encrypted one");
    }
    byte[] der = Base64.getMimeDecoder().decode(block.group(2));
    if (block.group(1) != null) { // Java reads only PKCS #8, which wraps the other two.
      byte[] version = {2, 1, 0};
      der = encode(SEQUENCE, version, algorithmOf(publicKey), encode(OCTET_STRING, der));
    }
    String algorithm = publicKey.getAlgorithm();
    var key = KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(der));
    Signature signature = Signature.getInstance(SIGNATURES.getOrDefault(algorithm, algorithm));
    signature.initSign(key);
    signature.update((byte) 0);
    byte[] signed = signature.sign();
    signature.initVerify(publicKey);
    signature.update((byte) 0);
    if (!signature.verify(signed)) {
      throw new KeyException("the private key does not belong to the certificate");
    }
    return key;
  }

  /** Returns the AlgorithmIdentifier, which is the first element of a SubjectPublicKeyInfo. */
  private static byte[] algorithmOf(PublicKey key) {
    byte[] info = key.getEncoded();
    int start = info[1] < 0 ? 2 + (info[1] & 0x7f) : 2;
    return Arrays.copyOfRange(info, start, start + 2 + info[start + 1]);
  }

  private static byte[] encode(int tag, byte[]... parts) {
    var out = new ByteArrayOutputStream();
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    out.write(tag);
    if (length > 0xff) {
      out.writeBytes(new byte[] {(byte) 0x82, (byte) (length >> 8)});
    } else if (length > 0x7f) {
      out.write(0x81);
    }
    out.write(length);
    Arrays.stream(parts).forEach(out::writeBytes);
    return out.toByteArray();
  }
}
