/** The command line of a Go program, in the body of its `/debug/vars`. */
import { Effect, Schema } from "effect"

const Vars = Schema.fromJsonString(Schema.Struct({ cmdline: Schema.Array(Schema.String) }))

/** Its words. They may hold secrets, so never put them into a reading or a message. */
export const decodeCommandLine = (body: string) => Effect.map(Schema.decodeEffect(Vars)(body), ({ cmdline }) => cmdline)

/**
 * The members that show their command lines. A failed request is repeated once: a new replica would lack the flags that
 * it misses.
 */
export const withCommandLines = <Member, E>(
  members: ReadonlyArray<Member>,
  read: (member: Member) => Effect.Effect<ReadonlyArray<string>, E>
): Effect.Effect<ReadonlyArray<Member & { readonly cmdline: ReadonlyArray<string> }>> =>
  Effect.forEach(
    members,
    (member) =>
      read(member).pipe(
        Effect.retry({ times: 1 }),
        Effect.map((cmdline) => (cmdline.length === 0 ? [] : [{ ...member, cmdline }])),
        Effect.orElseSucceed(() => [])
      ),
    { concurrency: 16 }
  ).pipe(Effect.map((found) => found.flat()))
