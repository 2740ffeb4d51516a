using System.Runtime.CompilerServices;
using Paxi.Actors.Commands;
using Paxi.Actors.Simple;
using Paxi.Protocols.Tests.Authors;
using Paxi.TestKit.Simulation;
using Xunit;

// An author's protocol is outside Paxi's namespaces.
namespace Outside.Protocols.Tests;

public sealed class StackFrameTests
{
    [Fact]
    public void A_report_names_the_method_of_the_author_that_threw() => Assert.Matches(
        @"KeyNotFoundException: .* \(at Outside\.[\w.]+\.CountVote\(", Failure<ReadsMissingKey>());

    [Fact]
    public void A_report_names_the_method_of_the_author_that_made_the_kernel_throw() => Assert.Matches(
        @"\(at Paxi\.[\w.]+\.Truncate\(.*; at Outside\.[\w.]+\.CountVote\(", Failure<TruncatesCommitted>());

    private static string Failure<TReplica>()
        where TReplica : Voter, new() => $"{SimulationRun.Run(new Declared<TReplica>(), Variant.Calm).Violation}";

    private sealed class Declared<TReplica>() : SimpleProtocol<TReplica>("test")
        where TReplica : Voter, new();

    private sealed record Nothing;

    private sealed record Vote : Message;

    private abstract class Voter() : LogReplica<Nothing>(new Nothing())
    {
        public override long Term => 0;

        protected Dictionary<long, int> Votes { get; } = [];

        public void On(Vote vote) => CountVote(vote.From.Zone);

        protected abstract void CountVote(long key);

        protected override void OnStart() => Send(Id, new Vote());

        protected override void OnStepDown(long term) => throw new NotSupportedException();

        protected override void OnPropose(Batch batch) => throw new NotSupportedException();
    }

    private sealed class ReadsMissingKey : Voter
    {
        [MethodImpl(MethodImplOptions.NoInlining | MethodImplOptions.NoOptimization)]
        protected override void CountVote(long key) => Votes[key]++;
    }

    private sealed class TruncatesCommitted : Voter
    {
        [MethodImpl(MethodImplOptions.NoInlining | MethodImplOptions.NoOptimization)]
        protected override void CountVote(long key) => Log.Truncate(0);
    }
}
