/** What the refusal of a new group and the finding about existing ones both advise. */
export const powerCutRemedy = (profile: string): string =>
  `upgrade rqlite to 9.3.20 or later; before 9.2, ext4 or XFS with chattr is enough; to accept the risk, set replicas.profiles.${profile}.acceptPowerCutLoss: true`
