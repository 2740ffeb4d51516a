using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Xunit;

namespace Paxi.TestKit.Tests.Checks;

/// <summary>Of protocols that promise less than linearizability.</summary>
public sealed class WeakerCheckTests : CheckSpec
{
    private static readonly RegisterVersion s_first = new(1, 7);
    private static readonly RegisterVersion s_later = new(1, 8);

    private readonly StoreModel _model = new();
    private readonly VersionOrder _order = new();

    [Fact]
    public void Monotonic_reads_use_the_order_of_values_that_other_clients_observed()
    {
        var suite = Suite(new SessionCheck(SessionGuarantees.MonotonicReads, _order, _model));
        Read(suite, 1, "a");
        Read(suite, 1, "b");
        Read(suite, 2, "b");
        Read(suite, 2, "c");
        Read(suite, 3, "c");
        Read(suite, 3, "a", ReadMode.Any);
        Assert.Null(suite.Violation);
        Read(suite, 3, "a");
        Expect(suite, "monotonic reads", "client 3's get k → \"a\" is older");
    }

    [Fact]
    public void A_client_reads_its_write_or_a_later_one()
    {
        var suite = Suite(new SessionCheck(SessionGuarantees.ReadYourWrites, _order, _model));
        Write(suite, 1, "a");
        Read(suite, 1, "b");
        Read(suite, 1, "a");
        Assert.Null(suite.Violation);
        Write(suite, 2, "b");
        Read(suite, 2, "a");
        Expect(suite, "read your writes", "client 2's get k → \"a\" is older");
    }

    [Fact]
    public void A_written_key_must_not_be_absent_unless_it_was_deleted()
    {
        var suite = Suite(new SessionCheck(SessionGuarantees.ReadYourWrites, _order, _model));
        Write(suite, 1, "a");
        _model.Issue(9, new Operation { Kind = OperationKind.Delete, Key = "k" });
        Read(suite, 1, null);
        Assert.Null(suite.Violation);
        suite = Suite(new SessionCheck(SessionGuarantees.ReadYourWrites, _order, new StoreModel()));
        Write(suite, 1, "a");
        Read(suite, 1, null);
        Expect(suite, "read your writes", "finds nothing");
    }

    [Fact]
    public void Reading_the_value_of_a_failed_write_is_a_violation()
    {
        var suite = Suite(new FailedCommandCheck(_model));
        suite.Answered(new ClientAnswer(new Operation { Client = 1, Kind = OperationKind.Set, Key = "k", Value = "a", Ok = false }, ReadMode.Log, 1));
        Read(suite, 2, "b");
        Assert.Null(suite.Violation);
        Read(suite, 2, "a");
        Expect(suite, "failed means without effect", "client 2's get k → \"a\" finds client 1's");
    }

    [Fact]
    public void Replicas_are_alike_when_all_voters_hold_the_same_versions()
    {
        var book = new EpochBook(QuorumSystem.Majority([A, B, C]));
        var check = new ReplicasConvergeCheck(book);
        var suite = Suite(check);
        Assert.Null(check.FindDifference([]));
        suite.Holds(A, "x", s_first);
        suite.Holds(B, "x", s_first);
        Assert.Contains("1.3 nothing", check.FindDifference([]), StringComparison.Ordinal);
        Assert.Null(check.FindDifference([C]));
        suite.Holds(C, "x", [s_later, s_first]);
        Assert.NotNull(check.FindDifference([]));
        suite.Holds(A, "x", [s_first, s_later]);
        suite.Holds(B, "x", [s_first, s_later]);
        Assert.Null(check.FindDifference([]));

        // It tells again what its disk has.
        suite.Began(A, book.Newest, QuorumSystem.Majority([A, B, C]));
        Assert.NotNull(check.FindDifference([]));
        check.Fail("they differ");
        Expect(suite, "replicas converge", "they differ");
    }

    private static void Read(CheckSuite suite, long client, string? value, ReadMode mode = ReadMode.Log) =>
        suite.Answered(new ClientAnswer(new Operation { Client = client, Kind = OperationKind.Get, Key = "k", Result = value, Ok = true }, mode, 0));

    private static void Write(CheckSuite suite, long client, string value) =>
        suite.Answered(new ClientAnswer(new Operation { Client = client, Kind = OperationKind.Set, Key = "k", Value = value, Ok = true }, ReadMode.Log, 0));
}
