/** Certificates, keys and tokens out of the bytes of a file, however it was saved. */

/**
 * Their text is ASCII, so the other bytes are byte-order marks or the padding of UTF-16. Lines lose their blanks, and
 * end as on Unix.
 */
export const asciiLines = (bytes: Uint8Array): string =>
  new TextDecoder()
    .decode(bytes.filter((byte) => byte > 0 && byte < 0x80))
    .replaceAll(/[ \t]*[\r\n]\s*/g, "\n")
    .trimStart()
