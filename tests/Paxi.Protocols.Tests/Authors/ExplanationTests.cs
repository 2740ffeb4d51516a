using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Tests.Planted;
using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Film;
using SequencerSample;
using Xunit;

namespace Paxi.Protocols.Tests.Authors;

/// <summary>In these runs, the sequencer sends a no-op for slot 3 in place of the batch that it has stored.</summary>
[Trait("Category", "medium")]
public sealed class ExplanationTests
{
    [Fact]
    public void The_report_lists_who_led_voted_and_decided_in_the_slot()
    {
        var options = new SimulateOptions
        {
            Algorithm = "variant",
            ProtocolFile = "my protocols/Variant.dll",
            Zones = 1,
            Operations = 20,
            Clients = 1,
            Faults = "none",
        };
        using var output = new StringWriter { NewLine = "\n" };

        var status = SimulateCommand.Run(options, _ => new Variant(Lies, paxosVotes: false), output, output);

        Assert.Equal(SimulateCommand.Violation, status);
        Assert.Matches(
            @"FAILED: .*\nshortened to .*\nsteps in slot 3:\n.* ms  1\.1 leads in 1\.1\.1\n"
            + @".* 1\.1 votes in 1\.1\.1 for slot 3: 1 command #\w{8} \[.+\]\n"
            + @"(.* 1\.[23] votes in 1\.1\.1 for slot 3: no-op\n){2}"
            + @".* 1\.1 knows slot 3 to be decided: 1 command .*\n"
            + @".* 1\.[23] knows slot 3 to be decided: no-op\n"
            + @"the shortened run:\nlinks: (.*\n)+the complete run:\nworkload: (.*\n)+"
            + @"repeat it: paxi simulate --protocol 'my protocols/Variant.dll' --algorithm variant --zones 1 ",
            output.ToString());
    }

    [Fact]
    public void Without_votes_it_lists_the_messages_about_the_slot()
    {
        var protocol = new Variant(static context => Variant.OnVote(Lies(context), static (_, _) => { }));

        var lines = FilmPage.OfRun(protocol, Variant.Calm).Explanation;

        Assert.Equal("steps in slot 3:", lines[0]);
        Assert.All(
            ["1.1 leads in 1.1.1", "1.1 -> 1.2 Entry slot=3 [no-op]", "1.2 -> 1.1 Have slot=3", "decided: no-op"],
            end => Assert.Contains(lines, line => line.EndsWith(end, StringComparison.Ordinal)));
    }

    [Fact]
    public void A_run_that_passes_has_no_explanation() =>
        Assert.Empty(FilmPage.OfRun(new SequencerProtocol(), Variant.Calm).Explanation);

    private static ReplicaContext Lies(ReplicaContext context)
    {
        if (context.Self == context.Members[0])
        {
            context.Observer.Led(context.Self, "", new Ballot(1, context.Self));
        }

        return context.Sending(
            static (_, message) => message is Entry { Slot: 3 } ? new Entry(3, Batch.NoOp) : message);
    }
}
