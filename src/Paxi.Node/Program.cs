using Paxi.Actors.Journal;
using Paxi.Actors.Scheduling;
using Paxi.Node;
using Paxi.Node.Cli;

InheritedState.Capture();
if (RawArguments.WereReplaced(args))
{
    await Console.Error.WriteLineAsync(RawArguments.Error);
    return ExitStatus.Usage;
}

SocketDefaults.Prefer();
RocksDbLibrary.IgnoreCurrentDirectory();
if (args is [var subcommand, ..] && (StoreSubcommands.Has(subcommand) || subcommand == "backup"))
{
    ClientWarmUp.Start(isOnlyClient: StoreSubcommands.Has(subcommand));
}

return await PaxiCommandLine.RunAsync(args, CliContext.OfProcess());
