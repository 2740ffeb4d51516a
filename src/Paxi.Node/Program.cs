using Paxi.Actors.Scheduling;
using Paxi.Node.Cli;
using Paxi.Node.Hosting;

QuickStart.Choose(args);
SocketDefaults.Prefer();
return await PaxiCommandLine.RunAsync(args, CliContext.OfProcess());
