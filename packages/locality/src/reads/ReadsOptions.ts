/** The options of `openReads` and `Reads.layer`. */
import {
  checkOptions,
  duration,
  type OptionsInput,
  timeProblem,
  wrongOption
} from "@coterie/membership/internal/options"
import { Duration, type Effect, Schema } from "effect"

const isOrigin = (text: string): boolean =>
  /^https?:\/\/[^,]+$/.test(text) && URL.canParse(text) && new URL(text).href === `${new URL(text).origin}/`

/** Splits `rqlite:http://...` into the engine and its URL. */
export const storeParts = (store: string): { readonly engine: string; readonly url: string } => {
  const [, engine = "", url = ""] = /^(\w+):(.*)$/.exec(store.trim()) ?? []
  return { engine, url }
}

const Store = Schema.String.check(
  Schema.makeFilter((store) => {
    const { engine, url } = storeParts(store)
    if (engine === "nats")
      return "expected rqlite or etcd, because a NATS client cannot choose the replica that answers"
    return (engine === "rqlite" || engine === "etcd") && isOrigin(url)
      ? undefined
      : "expected the one node nearby, such as rqlite:http://127.0.0.1:4001 or etcd:http://127.0.0.1:2379, without a path or a user"
  })
)

const Secret = Schema.Union([Schema.String, Schema.Redacted(Schema.String)])

/** Which replica to read from, and how it is reached. */
export const ReadsOptions = Schema.Struct({
  /** `rqlite:URL` or `etcd:URL` of the nearby node. It must be the node itself, not a load balancer. */
  store: Store,
  /**
   * The URL of another node, for rounds and strong reads. While one of the two nodes is down, or has not responded for
   * 500 ms, reads use the other. An etcd learner needs a voter that is up, and works only without `auth`.
   */
  voter: Schema.optionalKey(
    Schema.String.check(
      Schema.makeFilter((url) => (isOrigin(url) ? undefined : "expected a URL such as http://10.0.0.1:2379"))
    )
  ),
  /**
   * The credentials for the rounds. They need the permissions `status` and `query` in rqlite, or permission to read the
   * key `coterie/reads` in etcd.
   */
  auth: Schema.optionalKey(Schema.Struct({ username: Schema.NonEmptyString, password: Secret })),
  /** TLS for the rounds, with certificates and key as PEM text. */
  tls: Schema.optionalKey(
    Schema.Struct({
      ca: Schema.optionalKey(Schema.String),
      cert: Schema.optionalKey(Schema.String),
      key: Schema.optionalKey(Secret),
      servername: Schema.optionalKey(Schema.String)
    })
  ),
  /**
   * The time between two rounds, which measure the replica's age: at least 50 ms. The age reaches this time plus a
   * round trip. Default 500 ms.
   */
  interval: duration("500 millis"),
  /** The timeout of one read or load. Default 10 s. */
  timeout: duration("10 seconds")
}).check(
  Schema.makeFilter(
    (options) =>
      timeProblem(options) ??
      (Duration.toMillis(options.interval) < 50
        ? wrongOption(options, "interval", "must be at least 50 ms")
        : undefined)
  )
)

/** Options of `Reads` as written by the caller. */
export type ReadsOptionsInput = OptionsInput<typeof ReadsOptions>

/** The options with every default filled in. A wrong or unknown option is a defect (`OptionInvalid`). */
export const checkReadsOptions = (input: ReadsOptionsInput): Effect.Effect<typeof ReadsOptions.Type> =>
  checkOptions("reads", ReadsOptions, input)
