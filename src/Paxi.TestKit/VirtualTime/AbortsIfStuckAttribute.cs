using System.Reflection;
using Xunit;
using Xunit.Sdk;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// Reports the start of a test method without a timeout. A test whose constructor throws is never disposed of either,
/// and must not be taken for a stuck one.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class AbortsIfStuckAttribute : BeforeAfterTestAttribute
{
    public override void Before(MethodInfo methodUnderTest)
    {
        if (methodUnderTest.GetCustomAttribute<FactAttribute>() is { Timeout: 0 })
        {
            TestContext.OfThisTest?.UnboundedTest = $"{methodUnderTest.ReflectedType}.{methodUnderTest.Name}";
        }
    }

    public override void After(MethodInfo methodUnderTest) => TestContext.OfThisTest?.UnboundedTest = null;
}
