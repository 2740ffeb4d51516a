using Paxi.Actors.Journal;
using Paxi.Actors.Scheduling;
using Paxi.Node.Cli;
using Paxi.Node.Hosting;

QuickStart.Choose(args);
SocketDefaults.Prefer();
RocksDbLibrary.IgnoreCurrentDirectory();
return await PaxiCommandLine.RunAsync(args, CliContext.OfProcess());
