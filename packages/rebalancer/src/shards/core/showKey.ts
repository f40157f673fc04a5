/** Keys come from users, and stay text wherever we write them. */

const lengthMax = 100

/** Escapes whatever could end a line of a log, or control a terminal. */
export const escapeControls = (text: string): string =>
  text.replaceAll(
    /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`
  )

/** The start of a key, with its control characters escaped. */
export const showKey = (key: string): string =>
  escapeControls(key.length > lengthMax ? `${key.slice(0, lengthMax)}...` : key)
