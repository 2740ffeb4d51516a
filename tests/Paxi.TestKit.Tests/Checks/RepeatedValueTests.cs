using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Xunit;

namespace Paxi.TestKit.Tests.Checks;

public sealed class RepeatedValueTests
{
    [Theory]
    [InlineData("aba", false)]
    [InlineData("ab", true)]
    public void Reading_a_value_again_is_a_violation_unless_it_was_written_again(string writes, bool isViolation)
    {
        var model = new StoreModel();
        foreach (var value in writes)
        {
            model.Issue(value, new Operation { Kind = OperationKind.Set, Key = "k", Value = $"{value}" });
            model.Apply(value);
        }

        Check[] checks =
            [new MonotonicReadsCheck(model), new SessionCheck(SessionGuarantees.MonotonicReads, new(), model)];
        Assert.All(checks, check =>
        {
            var suite = new CheckSuite([check], static () => TimeSpan.Zero);
            foreach (var value in "aba")
            {
                var read = new Operation { Kind = OperationKind.Get, Key = "k", Result = $"{value}", Ok = true };
                suite.Answered(new ClientAnswer(read, ReadMode.Leader, default));
            }

            Assert.Equal(isViolation, suite.Violation is not null);
        });
    }
}
