/** The rules that keep a replica's lifecycle in one place: who may delete data, and who may read the stored flags. */

const root = "packages/node-agent/src/"

const replicas = "features/replicas/"

const lifecycle = `${replicas}model/core/lifecycle/`

const anyNumberIn = (...files: ReadonlyArray<string>) => new Map(files.map((file) => [replicas + file, Infinity]))

const schemasAndCodec = [
  "model/records.ts",
  "model/RegistryEntry.ts",
  "model/nodeCalls.ts",
  "model/core/lifecycle/codec.ts"
]

const flags = "isDoubtful|hasJumped|wasSource|isRetired|isRecovered|isRebuilt|hasEnded|mayRun"

/** `allowed` says how often a file may match the pattern. */
const rules = [
  {
    // A stream's `destroy()` takes no argument. `setAside` and `purgeRemoved` do the built-in host's deleting.
    pattern:
      /\bdestroy\b(?!\(\)|: \(\))|\bhost\??\.purge\b|\bpurge\b(?=[^{}]*\} = [\w.]*host\b)|\b(?:setAside|purgeRemoved)\b/g,
    under: "",
    // The way from `deleteReplica` and `purgeGroup` to the disk. The counts keep a second caller out of these files too.
    allowed: new Map([
      [`${replicas}node/deletions.ts`, 2],
      [`${replicas}node/checkedHost.ts`, 4],
      ["features/processHost/layer.ts", 4],
      ["features/processHost/hostedReplicas.ts", 4],
      ["features/processHost/removedReplicas.ts", 2]
    ]),
    remedy: `call deleteReplica of ${replicas}node/deletions.ts with a proof`
  },
  {
    pattern: /\bas DeletionProof\b/g,
    under: "",
    allowed: anyNumberIn(),
    remedy: `get the proof from ${lifecycle}mayDelete.ts`
  },
  {
    // In quotes, "voided" is a value and not the stored field.
    pattern: new RegExp(String.raw`\b(?:${flags})\b|(?<!")\bvoided\b`, "g"),
    under: replicas,
    allowed: anyNumberIn(...schemasAndCodec),
    remedy: `ask ${lifecycle}codec.ts`
  },
  {
    pattern: /\bisRecovering\b/g,
    under: replicas,
    // The API has a field of the same name.
    allowed: anyNumberIn(...schemasAndCodec, "model/responses.ts", "findings/showGroup.ts", "cli/giveUp.ts"),
    remedy: `ask ${lifecycle}codec.ts`
  }
]

const withoutComments = (text: string): string => text.replaceAll(/(?<=^|\s)(?:\/\*\*[^]*?\*\/|\/\/.*)/g, "")

/** One sentence for each broken rule. `modules` are the texts of the repository's files, by path. */
export const lifecycleFaults = (modules: ReadonlyMap<string, string>): ReadonlyArray<string> =>
  [...modules].flatMap(([path, text]) =>
    rules
      .filter(({ under }) => path.startsWith(root + under))
      .flatMap(({ allowed, pattern, remedy }) => {
        const file = path.slice(root.length)
        const found = withoutComments(text).match(pattern)?.[allowed.get(file) ?? 0]
        return found === undefined
          ? []
          : [`${file} must not use ${found}${allowed.has(file) ? " again" : ""}; ${remedy}`]
      })
  )
