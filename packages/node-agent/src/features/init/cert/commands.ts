import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { withHelp } from "../../../cli/help/withHelp.ts"
import { onOff } from "../../../cli/onOff.ts"
import { matching } from "../../../config/configValues.ts"
import { caDays, certificateDays } from "./lifetimes.ts"

const runCert = Effect.promise(() => import("./runCert.ts"))

const commonFlags = (days: number) => ({
  folder: Flag.String("folder").pipe(
    Flag.withMetavar("DIRECTORY"),
    Flag.withDescription("The directory of ca.pem and ca.key, and of new files (default: the current one)"),
    Flag.withDefault(".")
  ),
  days: Flag.Int("days").pipe(
    Flag.withDescription(`Days until it expires (default ${days})`),
    Flag.withDefault(days),
    Flag.filter(
      (given) => given >= 1 && given <= 36_500,
      (given) => `expected 1 to 36500, got ${given}`
    )
  )
})

const name = (description: string) =>
  Argument.String("name").pipe(
    Argument.withDescription(description),
    Argument.withSchema(matching(/^\w[\w.@-]{0,63}$/, "1 to 64 letters, digits and ._@-"))
  )

const hosts = Flag.String("host").pipe(
  Flag.withMetavar("HOST"),
  Flag.withDescription("An IP address or DNS name to add to the certificate; repeat it for each"),
  Flag.atLeast(0)
)

const ca = Command.make("ca", commonFlags(caDays), (wanted) =>
  Effect.flatMap(runCert, ({ createCa }) => createCa(wanted))
).pipe(
  withHelp({
    description: "Create a CA; overwrites nothing",
    uses: ["json"],
    examples: { "coterie cert ca": "Write ca.pem and ca.key" }
  })
)

const node = Command.make(
  "node",
  { name: name("Id of the machine"), hosts, ...commonFlags(certificateDays) },
  (wanted) => Effect.flatMap(runCert, ({ createNode }) => createNode(wanted))
).pipe(
  withHelp({
    description: "Issue a machine's certificate, for servers and clients",
    uses: ["json"],
    examples: {
      "coterie cert node n4 --host 10.0.0.4 --host platform.example": "Write n4/node.pem and n4/node.key"
    }
  })
)

const client = Command.make(
  "client",
  {
    name: name("Name of the files, and the common name, which etcd takes for a user"),
    group: Flag.String("group").pipe(
      Flag.withMetavar("NAME"),
      Flag.withDescription("Open only this group: sign with the CA in the directory NAME, which is created if needed"),
      Flag.optional
    ),
    opensAll: onOff("all-groups", "Sign with the platform's CA, so that it can read and delete every group's data"),
    isAnonymous: onOff("no-common-name", "Leave the common name out, as Patroni needs with etcd's authentication"),
    ...commonFlags(certificateDays)
  },
  (wanted) => Effect.flatMap(runCert, ({ createClient }) => createClient(wanted))
).pipe(
  withHelp({
    description: "Issue a client's certificate; the platform's CA needs --group or --all-groups",
    uses: ["json"],
    examples: {
      "coterie cert client app --group acme": "Write acme/app.pem and acme/app.key",
      "coterie cert client backup --all-groups": "Write backup.pem and backup.key, which open every group"
    }
  })
)

const renew = Command.make(
  "renew",
  {
    paths: Argument.String("file").pipe(Argument.withDescription("The certificates to replace"), Argument.atLeast(1)),
    hosts,
    opensAll: onOff("all-groups", "Let the platform's CA sign another CA's certificate, which then opens every group"),
    replacesKey: onOff("new-key", "Also replace the .key file beside each certificate"),
    ...commonFlags(certificateDays)
  },
  (wanted) => Effect.flatMap(runCert, (run) => run.renew(wanted))
).pipe(
  withHelp({
    description: "Sign certificates again with the current CA; they keep their names and keys",
    uses: ["json"],
    examples: {
      "coterie cert renew n1/node.pem client.pem": "Renew two certificates",
      "coterie cert renew n1/node.pem --host platform.example": "Add a DNS name"
    }
  })
)

/** `coterie cert` */
export const certCommand = Command.make("cert").pipe(
  withHelp({
    description: "Issue and renew certificates, without contacting an agent",
    uses: [],
    examples: {}
  }),
  Command.withSubcommands([ca, node, client, renew])
)
