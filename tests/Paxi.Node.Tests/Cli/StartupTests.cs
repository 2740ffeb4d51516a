using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class StartupTests : CommandLineSpec
{
    /// <summary>The program ignores a failure, so it would only become slower.</summary>
    [Fact]
    public void The_warm_up_succeeds() => Assert.Null(Record.Exception(ClientWarmUp.Run));

    [Fact]
    public void Exactly_the_subcommands_of_the_store_are_recognized_before_parsing()
    {
        var context = new CliContext(Stream.Null, TextWriter.Null, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => Cluster,
        };

        Assert.Equal(
            Names(StoreSubcommands.Create(context)),
            Names(PaxiCommandLine.Create(context).Subcommands).Where(StoreSubcommands.Has));

        static IEnumerable<string> Names(IEnumerable<System.CommandLine.Command> commands) =>
            commands.SelectMany(static command => command.Aliases.Append(command.Name));
    }
}
