/** What `destiny --help` prints. It must fit a screen of 24 lines and 80 columns. */
export const FIRST_HELP = `Usage: destiny COMMAND [options]

Runs one application on the machines of several organisations.

Write an application:
  create    write a new project with a service, a test and a React page
  dev       run that project's cluster and page, and apply saved edits

Try a cluster:
  up        run four replicas here, of which one may be taken over
  call      call a command or query of its service
  data      show its data and its latest calls
  status    show whether it works, and what needs attention

Found a cluster with other organisations:
  keys      make your organisation's keys, and a card for the others
  assemble  make the cluster's genesis from all cards
  install   run your replica under systemd

More:
  destiny help COMMAND  a command's options, with examples
  destiny help --all    all commands
  destiny --version     the version of Destiny
`;
