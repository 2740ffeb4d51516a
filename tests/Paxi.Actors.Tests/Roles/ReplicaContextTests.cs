using System.ComponentModel;
using System.Reflection;
using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Actors.Tests.Roles;

public sealed class ReplicaContextTests
{
    /// <summary>A new member that only the replica needs must be internal.</summary>
    [Fact]
    public void A_protocol_author_sees_only_the_members_that_protocols_use()
    {
        string[] expected =
        [
            "Add", "CountTowardsQuota", "DiskAllowance", "EndsEpoch", "Epoch", "FindRole", "IsNextEpoch", "Journal",
            "KeepForNextEpoch", "KeptFromLastEpoch", "Links", "LogName", "Members", "ObjectStates", "Observer",
            "OldQuorums", "OwnStateMachine", "Quorums", "Random", "ReplicatedState", "ReportTerm",
            "Role", "Saturation", "Self", "Settings", "StateMachine", "StateMachineOf", "Store", "WithOwnRoles",
        ];
        var visible = typeof(ReplicaContext).GetMembers()
            .Where(static member => member is PropertyInfo or MethodInfo { IsSpecialName: false })
            .Where(static member => member.GetCustomAttribute<EditorBrowsableAttribute>() is null)
            .Select(static member => member.Name)
            .Except(["<Clone>$", nameof(Equals), nameof(GetHashCode), nameof(GetType), nameof(ToString)]);
        Assert.Equal(expected, visible.Order(StringComparer.Ordinal));
    }
}
