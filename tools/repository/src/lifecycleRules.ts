/** The rules that keep a replica's lifecycle in one place: who may delete data, and who may read the stored flags. */

const root = "packages/node-agent/src/features/"

const lifecycle = "replicas/model/core/lifecycle/"

/** These files implement or wrap the host's port. */
const hosts = ["processHost/hostedReplicas.ts", "processHost/layer.ts", "replicas/node/checkedHost.ts"]

const schemas = ["records", "RegistryEntry", "nodeCalls"].map((name) => `replicas/model/${name}.ts`)

const flags = "isDoubtful|hasJumped|wasSource|isRetired|isRecovered|isRebuilt|hasEnded|mayRun"

const rules = [
  {
    // A stream's `destroy()` takes no argument.
    pattern: /\bdestroy\b(?!\(\))|\bhost\??\.purge\b/,
    under: "",
    allowed: [...hosts, "replicas/node/deletions.ts"],
    remedy: "call deleteReplica of replicas/node/deletions.ts with a proof"
  },
  {
    pattern: /\bas DeletionProof\b/,
    under: "",
    allowed: [],
    remedy: `get the proof from ${lifecycle}mayDelete.ts`
  },
  {
    // In quotes, "voided" is a value and not the stored field.
    pattern: new RegExp(String.raw`\b(?:${flags})\b|(?<!")\bvoided\b`),
    under: "replicas/",
    allowed: [...schemas, `${lifecycle}codec.ts`],
    remedy: `ask ${lifecycle}codec.ts`
  },
  {
    pattern: /\bisRecovering\b/,
    under: "replicas/",
    // The API has a field of the same name.
    allowed: [
      ...schemas,
      `${lifecycle}codec.ts`,
      "replicas/model/responses.ts",
      "replicas/findings/showGroup.ts",
      "replicas/cli/giveUp.ts"
    ],
    remedy: `ask ${lifecycle}codec.ts`
  }
]

const withoutComments = (text: string): string => text.replaceAll(/\/\*\*[^]*?\*\/|(?<=^|\s)\/\/.*/g, "")

/** One sentence for each broken rule. `modules` are the texts of the repository's files, by path. */
export const lifecycleFaults = (modules: ReadonlyMap<string, string>): ReadonlyArray<string> =>
  [...modules].flatMap(([path, text]) =>
    rules
      .filter(({ allowed, under }) => path.startsWith(root + under) && !allowed.some((one) => path === root + one))
      .flatMap(({ pattern, remedy }) => {
        const found = pattern.exec(withoutComments(text))?.[0]
        return found === undefined ? [] : [`${path.slice(root.length)} must not use ${found}; ${remedy}`]
      })
  )
