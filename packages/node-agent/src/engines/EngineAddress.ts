/** How `coterie check` and `init` get from an address to the values of an engine's keys. */
import type { Duration, Effect, Schema } from "effect"

import type { Login, tlsKeys } from "../config/sections/engineKeys.ts"
import type { EngineProblem } from "./EngineSession.ts"

/**
 * The credentials and TLS settings of the command line, named like the keys of `backend`. It holds only keys that the
 * engine has. Paths are absolute.
 */
export type Access = Login & Schema.Struct.Type<typeof tlsKeys> & { readonly system?: Login }

/** A server of this kind. */
export interface Recognized {
  /** Whether clients must use TLS. */
  readonly isSecure: boolean
  /** The node's own name, if it greets with it. */
  readonly name?: string | undefined
  /** Why Coterie cannot work with it, as the end of a sentence that begins with its address. */
  readonly unfit?: string | undefined
  /** Another port of the engine answers alike, so `explainOtherPort` is asked. */
  readonly mayBeOtherPort?: boolean | undefined
}

/** The absolute paths of a CA, and of a machine's certificate and key. */
export interface TlsFiles {
  readonly ca: string
  readonly cert: string
  readonly key: string
}

/** What `init` writes and prints for an engine. */
export interface InitAdvice {
  /** Lines of YAML that end each file. */
  readonly settings: ReadonlyArray<string>
  /** The command that shows what the agents advise, such as "decisions". */
  readonly command: string
}

/**
 * The environment variables of the engine's own tool, by the key that they stand for; the first that is set counts.
 * `url` may list several addresses with commas, and `username` may be "user:password".
 */
export type EngineVariables = Partial<
  Readonly<
    Record<
      "ca" | "cert" | "credentials_file" | "key" | "password" | "token" | "url" | "username",
      ReadonlyArray<string>
    >
  >
>

/** Describes the addresses of one kind of engine. */
export interface EngineAddress<Values = object> {
  /** Its URL schemes, each with its default port. The first plain and the first secure one are written into URLs. */
  readonly schemes: Readonly<Record<string, { readonly isSecure: boolean; readonly port: number }>>
  /** The port of most installations, for sentences. Default: that of the first scheme. */
  readonly usualPort?: number
  /**
   * The port for its peers, if that hangs up on a client: its name in sentences, and how far above the port for clients
   * it usually is.
   */
  readonly peerPort?: { readonly name: string; readonly offset: number }
  /** Its driver takes the path of a Unix socket in place of host:port, as in `valkey:///run/valkey.sock`. */
  readonly takesSockets?: boolean
  /** They apply where the flags give nothing. */
  readonly variables?: EngineVariables
  /** Its servers greet in plain text, and then switch to TLS by themselves. */
  readonly upgradesToTls?: boolean
  /**
   * Tells its server by its first words: its greeting, or else its answer to `GET /version HTTP/1.0`. `isSecure` says
   * whether they came over TLS. Without it, operators must give one of its schemes.
   */
  recognize?(greeting: string, isSecure: boolean): Recognized | undefined
  /**
   * For a kind whose servers greet like those of another `kind`. `test` gets the credentials, and says whether the
   * server is of this kind instead; undefined if it cannot tell.
   */
  readonly variantOf?: {
    readonly kind: string
    test(engine: Values, timeout: Duration.Duration): Effect.Effect<boolean | undefined>
  }
  /** Tries a server that no kind has recognized. `engine` holds no credentials. */
  probe?(engine: Values, timeout: Duration.Duration): Effect.Effect<boolean>
  /**
   * One sentence about a port that no kind has recognized, if it is another port of this engine. `engine` holds no
   * credentials.
   */
  explainOtherPort?(engine: Values, timeout: Duration.Duration): Effect.Effect<string | undefined>
  /**
   * The URL of one member, if the address is a proxy that spreads its connections over several. `engine` holds no
   * credentials.
   */
  memberBehindProxy?(engine: Values, timeout: Duration.Duration): Effect.Effect<string | undefined>
  /**
   * One sentence about a server that accepts connections and does not answer, if it is of this kind. `engine` holds no
   * credentials.
   */
  explainSilence?(engine: Values, timeout: Duration.Duration): Effect.Effect<string | undefined>
  /**
   * The values that `check` opens and `init` writes. Secrets are not written; the files that hold them are. `given` are
   * the URLs of all addresses on the command line.
   */
  configFor(url: string, access: Access, given?: ReadonlyArray<string>): Values
  /** One sentence for a failure that trying again will not fix; undefined for any other. `address` is host:port. */
  explain?(problem: EngineProblem, address: string): string | undefined
  /** Ends the sentence about a refused login, such as "the permission status". */
  readonly rights?: string
  /** Follows the advice about a missing or refused login, such as which members may need another one. */
  readonly loginHint?: string
  /** Default: `locality` in the mode `advise` for an engine with groups, and nothing for any other. */
  readonly advice?: InitAdvice
  /** The flags of the profile that `init --platform` writes. With `tls`, clients and peers need a certificate of its CA. */
  profileFlags?(tls: TlsFiles | undefined): ReadonlyArray<string>
  /** Its files don't shrink by themselves, so `init --platform` sets `defragment`. */
  readonly needsDefragmentation?: boolean
  /**
   * Where `init --platform` puts the agents' account: into the data of each group, or into a file of users that a flag
   * names.
   */
  readonly account?:
    | "inGroup"
    | {
        readonly flag: string
        usersFile(username: string, password: string, client: Record<"password" | "username", string>): string
      }
  /** Its clients can name files on the machine, so `init --platform` sets `confine`. */
  readonly needsConfinement?: boolean
  /** The shell commands with which a client writes to the group whose URLs, separated by commas, `address` prints. */
  clientCommands?(address: string, tls: TlsFiles | undefined, user: string | undefined): ReadonlyArray<string>
}
