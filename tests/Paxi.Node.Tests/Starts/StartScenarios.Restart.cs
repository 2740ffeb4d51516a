using System.Net;
using System.Net.Sockets;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <content>Nodes that start with data.</content>
public abstract partial class StartScenarios
{
    private const string TriedSettings = "read = any, admin = on";

    [ExtendedFact]
    public async Task Members_restart_and_serve_while_their_seed_node_is_down()
    {
        var all = AddZones(3);
        var setup = new Setup { Seeds = [all[0]] };
        await BootstrapAsync(setup, all);
        await UntilVotersAsync(all[1], all);
        await StopAsync(all);

        await RunAsync(setup, all[1..]);

        Assert.Equal(Value, await all[2].GetAsync(Key));
    }

    [ExtendedFact]
    public async Task All_addresses_change_at_once_and_nobody_calls_the_old_ones()
    {
        var all = AddZones(4);
        var setup = Together(all[..2]);
        await BootstrapAsync(setup, all);
        await Task.WhenAll(all.Select(machine => UntilVotersAsync(machine, all)));
        await StopAsync(all);
        var originals = Array.ConvertAll(all, static machine => new TcpListener(IPAddress.Loopback, machine.Port));
        try
        {
            Array.ForEach(originals, static original => original.Start());
            Array.ForEach(all, static machine => machine.ChangeAddress());

            await RunAsync(setup, all);

            Assert.Equal(Value, await all[0].GetAsync(Key));
            Assert.DoesNotContain(originals, static original => original.Pending());
        }
        finally
        {
            Array.ForEach(originals, static original => original.Dispose());
        }
    }

    [ExtendedFact]
    public async Task A_move_waits_for_a_dead_voter_until_the_operator_states_that_the_original_is_gone()
    {
        var all = AddZones(3);
        var (moved, dead) = (all[1], all[2]);
        var setup = new Setup { Seeds = [all[0]] };
        await BootstrapAsync(setup, all);
        await UntilVotersAsync(moved, all);
        await StopAsync(moved, dead);
        moved.ChangeAddress();

        await moved.StartAsync(setup);
        await UntilItExplainsAsync(moved, "original-is-gone");
        await RunAsync(setup.With("original-is-gone = on"), moved);

        Assert.Equal(Value, await moved.GetAsync(Key));
        await Waiting.UntilAsync(() => moved.HasLogged("Turn it off"));
    }

    [ExtendedFact]
    public async Task Founders_that_were_removed_as_unreachable_vote_again_after_one_restart()
    {
        var all = AddZones(5);
        var (absent, staying) = (all[..2], all[2..]);
        var setup = Together(all).With("epochs { remove-unreachable = on, unreachable-after = 10s }");
        await BootstrapAsync(setup, all);
        await StopAsync(absent);
        await UntilVotersAsync(staying[0], staying);

        await RunAsync(setup, absent);

        await UntilVotersAsync(staying[0], all);
    }

    [Theory]
    [InlineData(0)]
    [ExtendedData(1)]
    public async Task Settings_that_are_tried_on_one_founder_stay_there(int index)
    {
        // With two founders, the one that restarts can only ask the one that has the settings.
        var founders = AddZones(2);
        var (changed, unchanged) = (founders[index], founders[1 - index]);
        var setup = Together(founders);
        await BootstrapAsync(setup, founders);
        await RunAsync(setup.With(TriedSettings), changed);

        await RunAsync(setup, unchanged);

        Assert.Equal("any", await changed.SettingAsync("read"));
        await AssertDefaultSettingsAsync(unchanged);
    }

    [ExtendedTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Settings_that_are_deleted_from_all_files_are_off_after_a_rolling_restart(bool isSeedLast)
    {
        var all = AddZones(3);
        var setup = new Setup { Seeds = all[..2] };
        await BootstrapAsync(setup.With(TriedSettings), all);
        Assert.Equal("any", await all[2].SettingAsync("read"));

        foreach (var machine in isSeedLast ? Enumerable.Reverse(all) : all)
        {
            await RunAsync(setup, machine);
        }

        await Task.WhenAll(all.Select(AssertDefaultSettingsAsync));
    }

    private static async Task AssertDefaultSettingsAsync(Machine machine)
    {
        Assert.Null(await machine.SettingAsync("read"));
        Assert.Null(await machine.SettingAsync("admin"));
    }
}
