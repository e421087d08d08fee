/** What `destiny up` says after the faults that its cluster survives. No protocol separates replicas of one user. */
export const LOCAL_ADVICE =
  "The replicas on this machine share one user, so an intruder here gets the keys of them all.";
