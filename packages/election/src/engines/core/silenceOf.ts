/** Derives from a connection error why a member is not responding. */
import type { MemberSilence, SilenceCause } from "../../EngineReading.ts"

/**
 * Clients wrap the system's errors in their own, and often keep only the text. So codes and messages are searched
 * alike.
 */
const signs: ReadonlyArray<readonly [SilenceCause, RegExp]> = [
  ["certificate", /certificate|\bERR_(TLS|SSL)_|\bCERT_|_CERT\b|SSL routines/i],
  ["nameNotFound", /\bENOTFOUND\b|\bEAI_(AGAIN|NONAME|FAIL)\b|no such host|server misbehaving/],
  ["refused", /\bECONNREFUSED\b|connection refused/i],
  [
    "timedOut",
    /\bETIMEDOUT\b|\bE(HOST|NET)UNREACH\b|time(d )?out|no answer within|no route to host|network is unreachable/i
  ]
]

/** Errors that wrap each other are followed this deep. */
const depthMax = 5

/**
 * Classifies an error, or an error message, by its cause. Only the engine can recognize `login`, `loading`,
 * `staleAddress` and `otherCluster`.
 */
export const silenceOf = (error: unknown): MemberSilence => {
  const texts = textsOf(error, depthMax)
  const [cause] = signs.find(([, sign]) => texts.some((text) => sign.test(text))) ?? ["unknown"]
  return { cause, detail: texts[0] ?? "no answer" }
}

const textsOf = (error: unknown, depth: number): ReadonlyArray<string> => {
  if (typeof error === "string") return error === "" ? [] : [error]
  if (typeof error !== "object" || error === null || depth === 0) return []
  const [message, code, cause, errors] = ["message", "code", "cause", "errors"].map((key): unknown =>
    Reflect.get(error, key)
  )
  const inner: ReadonlyArray<unknown> = Array.isArray(errors) ? errors : []
  return [message, code, cause, ...inner].flatMap((part) => textsOf(part, depth - 1))
}
