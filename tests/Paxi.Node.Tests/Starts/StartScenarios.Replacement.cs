using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <content>Empty nodes that have the ID of a voter.</content>
public abstract partial class StartScenarios
{
    private const string IsTaken = "is taken";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_duplicate_stays_refused_until_the_operator_deletes_the_record(bool listsAddresses)
    {
        var voters = AddZones(3);
        var (original, duplicate) = (voters[1], Add(2));
        var (setup, duplicateSetup) = SetupsForReplacement(voters, duplicate, listsAddresses);
        await BootstrapAsync(setup, voters);

        // An application with a list of addresses does not wait for its peers, so its first start may succeed.
        await duplicate.StartAsync(duplicateSetup);
        await UntilHeldBackAsync(
            duplicate,
            async () => Has(listsAddresses ? await duplicate.WhyStoppedAsync() : duplicate.Refusal, IsTaken),
            "is refused");

        // A supervisor restarts the duplicate while the original reboots.
        await StopAsync(original, duplicate);
        await duplicate.StartAsync(duplicateSetup);
        await UntilHeldBackAsync(duplicate, () => Task.FromResult(Has(duplicate.Refusal, IsTaken)), "is refused again");
        Assert.Contains(duplicate.RefusalFile, duplicate.Refusal, StringComparison.Ordinal);
        await RunAsync(setup, original);
        Assert.Equal(Value, await original.GetAsync(Key));

        await StopAsync(original, duplicate);
        File.Delete(duplicate.RefusalFile);
        await RunAsync(duplicateSetup, duplicate);
        Assert.Equal(Value, await duplicate.GetAsync(Key));
    }

    [ExtendedTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_empty_node_replaces_a_stopped_voter_without_a_further_step(bool listsAddresses)
    {
        var voters = AddZones(3);
        var replacement = Add(2);
        var (setup, replacementSetup) = SetupsForReplacement(voters, replacement, listsAddresses);
        await BootstrapAsync(setup, voters);
        await voters[1].StopAsync();

        await RunAsync(replacementSetup, replacement);

        Assert.Equal(Value, await replacement.GetAsync(Key));
    }

    private static (Setup Voters, Setup Newcomer) SetupsForReplacement(
        Machine[] voters, Machine newcomer, bool listsAddresses)
    {
        if (!listsAddresses)
        {
            return (Together(voters), Together(voters));
        }

        var replaced = Array.ConvertAll(voters, voter => voter.Id == newcomer.Id ? newcomer : voter);
        return (new Setup { Listed = voters }, new Setup { Listed = replaced, JoinsThrough = voters[0] });
    }
}
