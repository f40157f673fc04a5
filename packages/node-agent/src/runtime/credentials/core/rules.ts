/** The credentials that agents are using, compared with their files and the date. */
import { describeExpiry, expiryLevels, rule } from "@coterie/election/rules"

/** What one agent says about its own files. */
export interface CredentialFacts {
  readonly agent: string
  readonly expiring: ReadonlyArray<Parameters<typeof describeExpiry>[1] & { readonly file: string }>
  readonly unusable: ReadonlyArray<{ readonly key: string; readonly error: string }>
  /** Password files that have changed since the last reload. */
  readonly unloaded: ReadonlyArray<string>
}

const certificateExpires = rule({
  code: "agent.certificateExpires",
  level: "problem",
  detect: ({ agent, expiring }: CredentialFacts) =>
    expiring.map((expiry) => ({
      members: [],
      subject: `${agent} ${expiry.file}`,
      level: expiry.level,
      expiry
    })),
  summary: ({ expiry }, { agent }) => describeExpiry(`the certificate ${expiry.file} of agent ${agent}`, expiry),
  remedy: ({ expiry }) =>
    expiry.isOfCa
      ? "replace the CA: add the new one to every CA file before you issue certificates from it"
      : "renew it; the agent loads the new file by itself",
  page: {
    meaning: `The certificate of an agent's \`api.tls\` or \`backend.tls\`, or a CA behind it, expires soon or has expired. ${expiryLevels}`,
    seen: "`status` asks every agent for the certificates that it is using. Each judges them by its own clock.",
    remedy: "Renew the certificate, or replace the CA. The agent needs no reload."
  }
})

const fileUnusable = rule({
  code: "agent.fileUnusable",
  level: "problem",
  detect: ({ agent, unusable }: CredentialFacts) =>
    unusable.map(({ error, key }) => ({ members: [], subject: `${agent} ${key}`, error, key })),
  summary: ({ error, key }, { agent }) => `agent ${agent} cannot load the files of ${key}: ${error}`,
  remedy: "correct them before you restart the agent; until then, it keeps what it has loaded",
  page: {
    meaning:
      "A certificate, a key, a CA file or the file of tokens is missing or incomplete, or a key does not match its certificate.",
    seen: "Each agent reads these files twice a second, and `status` asks every agent.",
    remedy: "Correct the files. The agent loads them by itself, and keeps their previous contents until then."
  }
})

const passwordChanged = rule({
  code: "agent.passwordChanged",
  level: "note",
  detect: ({ agent, unloaded }: CredentialFacts) =>
    unloaded.map((file) => ({ members: [], subject: `${agent} ${file}`, file })),
  summary: ({ file }, { agent }) => `${file} no longer holds the password that agent ${agent} is using`,
  remedy: "once the engine accepts the new password, run coterie reload at that agent",
  page: {
    meaning: "The agent will log in with another password after its next reload or restart.",
    seen: "`status` has every agent read its `backend.password_file`.",
    remedy: "Make the engine accept the new password, and run `coterie reload` at the agent."
  }
})

export const credentialRules = [certificateExpires, fileUnusable, passwordChanged]
